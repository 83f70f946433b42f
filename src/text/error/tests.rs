use super::*;

const PYTHON: &str =
    "Traceback (most recent call last):\n  File \"/app/jobs.py\", line 7, in run\n    send()\n";

#[test]
fn a_cause_is_the_exception_and_its_message_in_every_language() {
    let chain = format!(
        "{PYTHON}OSError: [Errno 28] No space left\n\nDuring handling of the above exception, another exception \
         occurred:\n\n{PYTHON}app.Failed: job 17\n"
    );
    let group = "  + Exception Group Traceback (most recent call last):\n  |   File \"a.py\", line 1, in f\n  | \
                 ExceptionGroup: x (1 sub-exception)\n  +-+--- 1 ---\n    | Traceback (most recent call last):\n    \
                 |   File \"a.py\", line 2, in g\n    |     g()\n    | ValueError: bad\n    +---";
    for (error, cause) in [
        (format!("{PYTHON}KeyError: 'email'\n").as_str(), "KeyError: 'email'"),
        (
            &format!("exit status 1: {PYTHON}psycopg2.errors.Deadlock: x\nDETAIL: 7"),
            "psycopg2.errors.Deadlock: x",
        ),
        (&chain, "app.Failed: job *, caused by OSError: [Errno 28] No space left"),
        (group, "ValueError: bad"),
        (PYTHON, "a traceback that ends in /app/jobs.py, line *, in run"),
        (
            "app/a.rb:3:in `run': undefined method `to' for nil (NoMethodError)\n\tfrom b.rb",
            "undefined method `to' for nil (NoMethodError)",
        ),
        ("Aws::S3::Errors::NoSuchKey: gone\napp/a.rb:3", "Aws::S3::Errors::NoSuchKey: gone"),
        (
            "a.JobException: failed\n\tat a.B.c(B.java:1)\nCaused by: a.Middle: x\n\tat a.B\n\
             Caused by: java.io.IOException: full\n\t... 3 more",
            "a.JobException: failed, caused by java.io.IOException: full",
        ),
        (
            "TypeError: fetch failed\n    at f (a.js:1:2) {\n  [cause]: Error: connect ECONNREFUSED 10.0.0.7:443\n      at g",
            "TypeError: fetch failed, caused by Error: connect ECONNREFUSED *",
        ),
        ("no card\nCardError: no card\n    at f (a.js:1:2)", "CardError: no card"),
        (
            "panic: index out of range [5] with length 3\n\ngoroutine 9 [running]:",
            "panic: index out of range [*] with length *",
        ),
        (
            "sync 7: Get \"https://u:pw@api.shop.com/v1/7?a=b\": dial tcp [fe80::abcd:1]:443: i/o timeout",
            "sync *: Get \"https://api.shop.com/*\": dial tcp [*]:*: i/o timeout",
        ),
        (
            "** (MatchError) no match of value:\n\n    {:error, :closed}\n\n    (app 0.1) a.ex:1",
            "** (MatchError) no match of value: {:error, :closed}",
        ),
        (
            "PDOException: SQLSTATE[40001]: retry in /app/Job.php:31\nStack trace:\n#0 a",
            "PDOException: SQLSTATE[40001]: retry",
        ),
        (
            "System.Exception: failed\r\n ---> System.IO.IOException: full\r\n   at A.B()",
            "System.Exception: failed, caused by System.IO.IOException: full",
        ),
        (
            "sync failed\n\nCaused by:\n    0: no answer\n    1: refused (os error 111)",
            "sync failed, caused by refused (os error 111)",
        ),
        (&format!("given up by ann: junk\nbefore: {PYTHON}KeyError: 'a'"), "given up by ann: junk"),
        (
            r#"{"exception_class":"DiskFull","message":"it broke","backtrace":["a.rb"]}"#,
            "DiskFull: it broke",
        ),
        (
            r#"{"name":"HttpError","message":"failed","statusCode":429}"#,
            "HttpError: failed (error code 429)",
        ),
        (r#"[{"attempt":1,"error":"first"},{"attempt":2,"error":"second"}]"#, "second"),
        (r#"{"error":{"type":"card_error","message":"declined"}}"#, "card_error: declined"),
        (
            r#"{"backtrace": ["a.rb", "b [...] c.rb"], "message": "it \"broke\" badly", "exception_class": "Cut"#,
            "Cut: it * badly",
        ),
        ("", ""),
    ] {
        assert_eq!(cause_of(error), cause, "{error}");
    }
}

#[test]
fn codes_and_names_tell_errors_apart() {
    let long = format!("{}: status {{}}", "call the service: ".repeat(60));
    for (template, one, other) in [
        ("HTTP {}", "401", "503"),
        ("HTTP/1.1 {} from upstream", "401", "503"),
        ("HTTPError: {} Client Error: for url: https://a.b/7", "401", "403"),
        ("Request failed with status code {}", "401", "503"),
        ("the server responded with {}", "500", "502"),
        ("POST https://a.b/charges/7: {}", "401", "503"),
        ("Response status code does not indicate success: {} (x).", "401", "503"),
        ("%Req.Response{status: {}, body: \"\"}", "401", "503"),
        ("Net::SMTPFatalError: 550 {} rejected", "5.1.1", "5.7.1"),
        ("{} try again", "421", "451"),
        ("failed (SQLSTATE {})", "23505", "40P01"),
        ("[Errno {}] failed", "2", "13"),
        ("exit status {}: no output", "1", "137"),
        ("{}: failed", "ORA-00942", "ORA-01017"),
        ("column \"{}\" does not exist", "email", "phone"),
        ("Cannot read properties of undefined (reading '{}')", "id", "to"),
        ("failed with {:error, \"{}\"}", "declined", "timeout"),
        ("HTTP 400: {\"error\":\"{}\",\"id\":\"a\"}", "invalid_grant", "slow_down"),
        ("no answer from https://{}/v1/7", "api.stripe.com", "api.mailgun.net"),
        ("{\"ok\": false, \"http_code\": {}}", "401", "503"),
        (&long, "401", "503"),
    ] {
        let [one, other] = [one, other].map(|part| cause_of(&template.replace("{}", part)));
        assert_ne!(one, other);
    }
}

#[test]
fn ids_addresses_and_times_dont() {
    for (template, one, other) in [
        ("user {} not found", "404", "17"),
        ("no such customer: {}", "503", "17"),
        ("KeyError: {}", "404", "17"),
        ("batch with {} items failed", "500", "17"),
        ("no order {}", "0b6f7a1e-0000-4000-8000-00000000000a", "ffffffff-aaaa-4bbb-8ccc-dddddddddddd"),
        ("no customer {}", "cus_NffrFeUfNVXk", "cus_9s6XKzkNRiz8i3"),
        ("can't mail {}: it's full", "ann@a.example", "bob.b+x@b.example"),
        ("no user '{}'", "ann", "Bob Brown"),
        ("Key (name)=({}) already exists", "ann", "bob b"),
        ("connect {}: refused", "10.0.0.7:5432", "192.168.1.20:443"),
        ("timed out after {}", "1 second", "500 ms"),
        ("timed out after {}", "1m30.5s", "20s"),
        ("expired at {}", "2026-01-02T03:04:05.678+01:00", "2026-11-12 13:14:15 UTC"),
        ("expired at {}", "Sat, 26 Dec 2026 08:00:00 GMT", "Mon Jan 4 09:00:00 2027"),
        ("#<User:{}> is frozen", "0x000055d0a", "0x00007fabc"),
        ("HTTP 503 from https://a.b/{}", "users/ann", "orders/404?x=1"),
    ] {
        let [one, other] = [one, other].map(|part| cause_of(&template.replace("{}", part)));
        assert_eq!(one, other);
    }
}

#[test]
fn the_most_common_cause_is_masked_only_where_its_errors_differ() {
    let common = |errors: &[&str]| most_common(&errors.iter().map(|e| (*e).to_owned()).collect::<Vec<_>>());
    assert_eq!(common(&["full", "full", "no user 1", "no user 2", "no user 3"]).unwrap(), "no user *");
    assert_eq!(common(&["db-1 is down", "db-1 is down", "full"]).unwrap(), "db-1 is down");
    assert_eq!(common(&[""]), None);
}

proptest::proptest! {
    #[test]
    fn any_error_has_a_clean_cause(
        error in r#"(["'`{}\[\]:.@*\\ \n-]|[a-c0-5é²日\x1b]|://|\)=\(|code |  File "|\nCaused by:|":| s){0,40}"#
    ) {
        let cause = cause_of(&error);
        proptest::prop_assert_eq!(&clean(&cause), &cause);
        proptest::prop_assert!(has_cause(&error, &cause));
    }
}
