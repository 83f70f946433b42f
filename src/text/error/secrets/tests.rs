use super::{hide_secrets, hide_sure_secrets};
use crate::text::error::{GAP, cause_of, headline, in_full, summary};

/// Each `§` stands for a secret.
const WITH_SECRETS: &[&str] = &[
    r#"Refused: {"password":"§","user":7} with Authorization: Bearer § (401)"#,
    "GET https://api.shop.example/v1/orders/7?api_key=§&page=2 failed",
    "GET /maps?key=§, and /blob?sv=1&sig=§&X-Amz-Signature=§",
    "login with password=§ failed: timeout",
    "host=db password = '§ §' port=1",
    "Host=db;Password=§ §;Database=shop",
    "PGPASSWORD=§ DB_PASS=§ AWS_SECRET_ACCESS_KEY=§ ./send",
    "{'client_secret': '§', 'apiKey': b'§', 'id': 7}",
    r#"{:password=>"§", "token" => "§", secret: "§"}"#,
    r#"Config { token: Some("§"), id: 7 }, &{User:ann AccessToken:§}"#,
    r#"[{"x-api-key", "§"}] and ('X-Auth-Token', '§')"#,
    "Command '['./send', '--password', '§']' failed: ./send --token § --api-key=§ --to 7",
    "map[Authorization:[§] Accept:[*/*]]",
    r#"{"credentials": {§}, "Authorization": "§", "id": 7}"#,
    "{\n  \"password\":\n    \"§\"\n}",
    "password: §\nX-Api-Key: §\nAuthorization: Basic §\nCookie: §\nHost: shop",
    "invalid token: §. Invalid API key: §, sorry",
    "user[password]=§&user[id]=7 [secret] => §",
    r#"s:8:"password";s:28:"§"; <wsse:Password Type="text">§</wsse:Password>"#,
    "Key (api_token)=(§) already exists. alter role app password '§'",
    "amqp://app:§@mq:5672/ and redis://:§@cache are down, so ann@shop.example gets no mail",
    "https://§@git.example/shop.git, app:§@tcp(db:3306)/shop",
    r#"{"body":"{\"password\":\"§\",\"id\":7}","log":"a\ntoken=§\nb"}"#,
    r#""{\"body\":\"{\\\"secret\\\":\\\"§\\\"}\"}""#,
    r#"amqp:\/\/app:§@mq\/ and ?a=1\u0026token\u003d§\u0026b=2"#,
    "next=postgres%3A%2F%2Fme%3A§%40db and Bearer%20§",
    "{&quot;token&quot;:&quot;§&quot;}",
    "\x1b[3mtoken\x1b[0m\x1b[2m=\x1b[0m§ id=7",
    "-----BEGIN RSA PRIVATE KEY-----§-----END RSA PRIVATE KEY----- is bad",
    r#"cut here: {"id":7,"password":"§"#,
];

#[test]
fn only_the_secret_is_hidden() {
    for template in WITH_SECRETS {
        let expected = template.replace("§ §", "§").replace('§', "…");
        assert_eq!(hide_secrets(&template.replace('§', "hunter2-Zx81.hunter2_Qq77")), expected);
        assert_eq!(hide_secrets(&expected), expected);
    }
}

#[test]
fn a_secret_may_be_a_plain_word_or_have_punctuation() {
    for (error, expected) in [
        ("login with password: swordfish failed", "login with password: … failed"),
        ("Bearer abc was refused", "Bearer … was refused"),
        ("password=a&b;c,d'e!%26 id=7", "password=… id=7"),
        (r#"{"password":"a \"b\", c\\","id":7}"#, r#"{"password":"…","id":7}"#),
        (r#"{"pwd":1234,"token":["a]","b"],"id":7}"#, r#"{"pwd":…,"token":[…],"id":7}"#),
        ("Cookie: a=1; b=2\nHost: shop", "Cookie: …\nHost: shop"),
        ("Authorization: Splunk 1f2e failed", "Authorization: … failed"),
        ("postgres://me:a/b c@db/shop is down", "postgres://me:…@db/shop is down"),
        ("postgres://me:a@b@db/shop is down", "postgres://me:…@db/shop is down"),
    ] {
        assert_eq!(hide_secrets(error), expected);
    }
}

#[test]
fn classes_reasons_and_ids_stay() {
    for error in [
        "ActionController::InvalidAuthenticityToken: Can't verify CSRF token authenticity.",
        "InvalidAuthenticityToken: 4711",
        "jwt.ExpiredSignature: Signature has expired (ExpiredToken: RequestId 7)",
        "order 0b6f4a1e-77c1-4a0c-9d55-3f2a8c1d9e70 of cus_NffrFeUfNVXk8a: token expired",
        "idempotency_key=a1b2 token_id=7 lease_token=b0c1 max_tokens=100 /files?key=order-7",
        "can't refresh the token: dial tcp 10.0.0.7:443, can't fetch token: 401 Unauthorized",
        "can't read the secret: [Errno 2] No such file",
        "invalid password: too short. Bearer token is missing. Bearer realm=\"shop\"",
        r#"Post "https://shop.example/oauth/token": EOF, open /run/db_password: busy"#,
        r#"{"password":null,"message":"no token:","id":7} password=[FILTERED] token= id=7"#,
        "Unexpected token '<', KeyError: 'password', second pass: 7 rows",
        "http://mail:8025/send refused ann@shop.example, to:bob@shop.example order:7,user=eve@shop.example",
        "Missing secret: MAILGUN_KEY, missing secret: mailgun, unknown token 'STRIPE_WEBHOOK_SIGNING_KEY'",
        r#"{"secret":"MAILGUN_KEY"} password=$DB_PASSWORD Bearer ${TOKEN} API_KEY: unbound variable"#,
        "jobs 5f3a9c0e12b47d8861a0c9e3, 6f3a9c0e12b47d8861a0c9e3 and 7f3a9c0e12b47d8861a0c9e3",
        r#"{"requestId":"0b6f4a1e77c14a0c9d553f2a8c1d9e70"} after 01ARZ3NDEKTSV4RRFFQ69G5FAV"#,
        "Aws::S3::Errors::XAmzContentSHA256Mismatch in SyncS3ToGcs2024InvoicesJob.findOrderByIdOrFailForTenant",
        "ActiveRecord::ConnectionNotEstablished on mailer-7d9f8b6c54-x2k8p, index_orders_2024_01_on_customer_id",
        "404 from https://hooks.example/services/customer-subscriptions",
        "postgres://app@db-1:5432,db-2:5433/shop and https://shop.example/users/@ann",
    ] {
        assert_eq!(hide_secrets(error), error);
    }
}

#[test]
fn a_key_without_a_name_is_hidden_and_splits_no_cause() {
    for (template, key, is_sure) in [
        ("404 from https://hooks.example/services/T1/B2/§", "madeUp4711madeUp0815madeUp", false),
        ("404 from https://hooks.example/services/T1/B2/§", "madeUpMadeUpMadeUpMadeUp", false),
        ("404 from https://ci.example/webhook/§?a=1", "0b6f4a1e-77c1-4a0c-9d55-3f2a8c1d9e70", false),
        ("Max retries exceeded with url: /services/T1/B2/§", "qWxRtZpLmNvBkJhGfDsXcVbN", false),
        ("POST https://chat.example/bot7:§/send", "AAHdq-TcvCH1vGWJxfSeo_fSAs0K5PALDsaw", false),
        ("bad key §.", "k3y_51Hx8aB2cD3eF4gH5iJ6kL7m", false),
        ("session_id=§ is over", "0b6f4a1e77c14a0c9d553f2a8c1d9e70", false),
        ("No such customer for §", "sk_live_madeUpKey", true),
        ("Missing secret: §", "sk_live_madeUpKey", true),
        ("can't verify §.", "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.made-Up", true),
    ] {
        let (error, hidden) = (template.replace('§', key), template.replace('§', "…"));
        assert_eq!(hide_secrets(&error), hidden);
        assert_eq!(hide_sure_secrets(&error, &[]), if is_sure { hidden } else { error.clone() });
        assert!(forms(&error).iter().all(|text| !text.contains(&key[key.len() - 6..])), "{error}");
        assert_eq!(cause_of(&error), cause_of(&template.replace('§', "4711")));
    }
}

#[test]
fn each_missing_variable_is_a_cause_of_its_own() {
    for error in ["Missing secret: MAILGUN_KEY", "Missing secret: S3_KEY", "no secret 'AUTH0_SECRET'"] {
        assert_eq!(cause_of(error), error);
    }
}

#[test]
fn what_is_stored_loses_only_sure_secrets_and_known_passwords() {
    for template in WITH_SECRETS {
        let error = template.replace('§', "hunter2-Zx81.hunter2_Qq77");
        assert_eq!(hide_sure_secrets(&error, &[]), hide_secrets(&error));
    }
    for error in [
        "can't read secret: mailgun",
        "pass=2 auth=failed",
        "no image shop:v2@sha256:77c1",
        "Bearer accepted",
    ] {
        assert_eq!(hide_sure_secrets(error, &[]), error);
    }
    let passwords = ["app".to_owned(), "a b/c".to_owned(), String::new()];
    assert_eq!(
        hide_sure_secrets("+ login app happened: a b/c a%20b%2Fc", &passwords),
        "+ login … happened: … …"
    );
}

fn forms(error: &str) -> [String; 4] {
    [cause_of(error), headline(error), summary(error), in_full(error)]
}

#[test]
fn no_form_of_an_error_shows_a_secret_and_no_secret_splits_a_cause() {
    for template in WITH_SECRETS {
        let [one, other] = ["hunterhunterhunter", "swordfishswordfish"].map(|s| template.replace('§', s));
        let in_json = serde_json::json!({ "class": "Refused", "message": one }).to_string();
        for text in [forms(&one), forms(&in_json)].concat() {
            assert!(!text.contains("hunter"), "{text}");
        }
        assert_eq!(cause_of(&one), cause_of(&other));
    }
}

#[test]
fn json_is_read_before_its_secrets_are_hidden() {
    let error = r#"{"token":4711,"error":{"class":"Refused","message":"bad password=hunter2"},"id":7}"#;
    assert_eq!(headline(error), "Refused: bad password=…");
}

#[test]
fn a_cut_through_a_name_does_not_show_its_value() {
    let start = "the request was long ".repeat(60);
    for secret in ["Authorization: Basic hunter2", r#"{"password": "hunter2"}"#, "?api_key=hunter2"] {
        for cut in 0..secret.len() {
            for text in forms(&format!("{start}{GAP}{} and so it was refused", &secret[cut..])) {
                assert!(!text.contains("r2"), "{text}");
            }
        }
    }
    assert_eq!(headline("a [...] b c d"), "a [...] b c d");
}

proptest::proptest! {
    #[test]
    fn any_text_can_be_searched(
        text in r#"(["'{}\[\]<>():=@/&;,%\\ \n]|[a1é日\x1b␛]|://|token|Bearer |cookie|Authorization: |%3A|\[0m){0,30}"#
    ) {
        let hidden = hide_secrets(&text);
        proptest::prop_assert!(hidden == text || hidden.contains('…'));
    }
}
