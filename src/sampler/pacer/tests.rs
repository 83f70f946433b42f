use super::*;

/// The greediest read of each account.
const READS: [Read; 7] = [
    Read::Pass,
    Read::ActivityWhileLate,
    Read::Errors,
    Read::Past,
    Read::SlowPass,
    Read::CatalogStamp,
    Read::Glimpse,
];

fn pacer(budget: f64) -> Pacer {
    Pacer::new(&Sampling { budget, ..Sampling::default() })
}

/// Plays half an hour in which each read runs as soon as it's due. Returns each one's part of the budget.
fn play(budget: f64, takes: [Duration; 7]) -> [f64; 7] {
    let pacer = pacer(budget);
    let start = Instant::now();
    let length = Duration::from_secs(1800);
    let mut due = [start; 7];
    let mut parts = [0.0; 7];
    loop {
        let at = (0..READS.len()).min_by_key(|at| due[*at]).unwrap();
        let now = due[at];
        if now >= start + length {
            return parts;
        }
        parts[at] += takes[at].div_duration_f64(length) / budget;
        due[at] = pacer.next_after(READS[at], takes[at], now).max(now + Duration::from_secs(1));
    }
}

#[test]
fn the_shares_add_up_to_what_is_handed_out() {
    let sum: f64 = READS.iter().map(|read| read.row().account.share()).sum();
    assert!((sum - PACED).abs() < 1e-9, "{sum}");
}

#[test]
fn any_mix_of_costly_reads_keeps_to_the_budget_and_none_starves() {
    for seed in 0..30 {
        let mut random = fastrand::Rng::with_seed(seed);
        let budget = [0.01, 0.05, 0.2][random.usize(..3)];
        // At most what its share pays for in 30 s.
        let takes = READS.map(|read| {
            let most_s = 30.0 * budget * read.row().account.share();
            Duration::from_secs_f64(most_s * if random.u8(..4) == 0 { 0.001 } else { random.f64() })
        });
        let parts = play(budget, takes);
        assert!(parts.iter().sum::<f64>() <= 1.0, "seed {seed}: {parts:?}");
        for (at, read) in READS.into_iter().enumerate() {
            let wanted = takes[at].as_secs_f64() / read.shortest_pause().as_secs_f64().max(1.0) / budget;
            assert!(parts[at] >= wanted.min(read.row().account.share()) * 0.99, "seed {seed}: {read:?}");
        }
    }
}

#[test]
fn every_read_pauses_longer_with_a_smaller_budget() {
    let now = Instant::now();
    for read in READS.into_iter().chain([Read::PastDeadRows, Read::Channels, Read::Search]) {
        let pause = |budget| pacer(budget).pause(read, Duration::from_millis(60), now);
        assert!(pause(0.01) > pause(0.05), "{read:?}");
    }
}

#[test]
fn a_read_borrows_only_while_the_others_are_idle() {
    let pacer = pacer(0.05);
    let now = Instant::now();
    let pause_s = |at| pacer.pause(Read::Pass, Duration::from_millis(200), at).as_secs_f64().round();
    assert_eq!(pause_s(now), 5.0);
    pacer.spend(Read::Past, Duration::from_secs(2), now);
    assert_eq!(pause_s(now), 8.0);
    assert_eq!(pause_s(now + Duration::from_secs(300)), 5.0);
}
