//! The files in `migrations`, and how a database records that it has applied them.
//!
//! The statements of a file run one by one beside live workers. None may rewrite or scan a table under an exclusive lock, and each must
//! work when it's run again. A file states each function whole.

use crate::text::fnv1a;

pub(super) struct Migration {
    pub version: i32,
    pub name: &'static str,
    pub sql: &'static str,
}

macro_rules! migrations {
    ($($version:literal $name:literal,)*) => {
        /// In the order in which they run.
        pub(super) const MIGRATIONS: &[Migration] = &[$(Migration {
            version: $version,
            name: $name,
            sql: include_str!(concat!("../../../../migrations/V", $version, "__", $name, ".sql")),
        }),*];
    };
}

migrations! {
    1 "ledgers",
    2 "producers",
    3 "people",
    4 "debounced",
    5 "deferred",
    6 "hands",
    7 "built_in_functions",
    8 "keys_and_expiries",
    9 "plain_sql",
    10 "start_times",
    11 "pauses",
    12 "places",
    13 "due_wakeups",
    14 "claims",
    15 "lease_marks",
    16 "reconnects",
    17 "postponed",
}

/// Migrations up to this version run together in one transaction. Later ones run one statement at a time, so that no
/// table is locked for long. Their statements are separated by blank lines and are idempotent.
pub(super) const LAST_GROUPED: i32 = 6;

pub(super) const SCHEMA: &str = "create schema if not exists pgwake";

pub(super) const CREATE_HISTORY: &str = "create table if not exists pgwake.schema_history (
    version int4 primary key, name varchar(255), applied_on varchar(255), checksum varchar(255))";

/// The checksums that databases have stored for the first migrations. Later ones use [`fnv1a`] of their text.
const FIRST_CHECKSUMS: [u64; 14] = [
    6_221_691_699_526_641_334,
    10_619_843_236_180_839_127,
    6_136_024_640_920_581_365,
    11_422_118_618_955_375_214,
    7_246_705_158_543_366_490,
    2_280_204_462_933_859_378,
    6_333_206_009_139_231_477,
    4_668_720_189_400_991_271,
    4_425_274_242_597_057_611,
    12_623_921_595_992_283_470,
    6_138_749_700_441_341_926,
    8_043_492_054_111_311_485,
    1_908_246_268_856_038_473,
    3_802_999_046_374_847_111,
];

impl Migration {
    /// Databases keep the checksum of each file that they applied, so a file must never change.
    fn checksum(&self) -> u64 {
        let first = (1..).zip(FIRST_CHECKSUMS).find(|(version, _)| *version == self.version);
        first.map_or_else(|| fnv1a(self.sql), |(_, checksum)| checksum)
    }

    /// The statement that records the migration as applied.
    pub(super) fn record(&self) -> String {
        let Self { version, name, .. } = self;
        let checksum = self.checksum();
        format!("insert into pgwake.schema_history values ({version}, '{name}', now()::text, '{checksum}')")
    }
}

/// All migrations as (file name, SQL), in order.
pub fn migrations() -> Vec<(String, String)> {
    MIGRATIONS.iter().map(|m| (format!("V{}__{}.sql", m.version, m.name), to_ascii(m.sql))).collect()
}

/// All migrations as a script for psql. It also records them, so that `pgwake migrate` can continue later.
pub fn migration_script() -> String {
    let each = MIGRATIONS.iter().zip(migrations());
    let all: String =
        each.map(|(m, (file, sql))| format!("-- {file}\n\n{sql}\n\n{};\n\n", m.record())).collect();
    format!(
        "set search_path = pg_catalog, pg_temp;\n{SCHEMA};\n{CREATE_HISTORY};\n\n{all}reset search_path;\n"
    )
}

/// Replaces non-ASCII characters. They occur only in SQL comments, but the server converts comments to the database's
/// encoding too, and that can fail.
pub(super) fn to_ascii(sql: &str) -> String {
    sql.replace('…', "...").chars().map(|c| if c.is_ascii() { c } else { '?' }).collect()
}

pub fn newest_version() -> i64 {
    MIGRATIONS.last().map_or(0, |m| m.version.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The hash of each file's text. Add new ones, but never change existing ones: databases have applied these files.
    const RELEASED: &[u64] = &[
        0x0f1b_3ab5_6f94_537f,
        0x8e71_c4ea_9a46_a3ab,
        0x160a_c80f_cb3e_494e,
        0xef1a_14f3_afcd_dfff,
        0x1d40_fdba_0035_7d18,
        0x1970_7be0_fbba_e3ac,
        0x810d_f576_a468_8757,
        0x5cec_1342_8615_cd1c,
        0xcf40_fc0a_2571_c96f,
        0xd0b6_8493_afab_52e5,
        0xa280_8834_6a01_0989,
        0x00d3_614b_336a_7515,
        0xfc66_f5c2_9d91_e8a1,
        0x6195_3820_e17c_93e4,
        0x4512_4f06_b976_e753,
        0xf2da_2f3a_3e40_adaa,
        0x33e6_f776_3a36_c457,
    ];

    #[test]
    fn every_file_is_applied() {
        let mut files: Vec<String> = std::fs::read_dir("migrations")
            .unwrap()
            .map(|file| file.unwrap().file_name().into_string().unwrap())
            .collect();
        files.sort_by_key(|file| file[1..].split('_').next().and_then(|n| n.parse::<i32>().ok()));
        assert_eq!(migrations().into_iter().map(|(file, _)| file).collect::<Vec<_>>(), files);
    }

    #[test]
    fn no_released_file_has_changed() {
        assert_eq!(MIGRATIONS.len(), RELEASED.len(), "add the hash of the new file");
        for (migration, released) in MIGRATIONS.iter().zip(RELEASED) {
            let version = migration.version;
            assert_eq!(fnv1a(migration.sql), *released, "V{version} was edited; add a new file instead");
        }
    }

    #[test]
    fn released_files_keep_their_checksums_and_later_ones_get_fnv1a() {
        assert_eq!(MIGRATIONS[0].checksum(), 6_221_691_699_526_641_334);
        assert_eq!(MIGRATIONS[13].checksum(), 3_802_999_046_374_847_111);
        // A published test vector of FNV-1a.
        let later = Migration { version: 15, name: "later", sql: "foobar" };
        assert_eq!(later.checksum(), 0x8594_4171_f739_67e8);
    }

    #[test]
    fn later_files_state_their_functions_whole() {
        // An edit of a function's text does nothing if the text is different, and leaves no file to read.
        for migration in MIGRATIONS.iter().filter(|migration| migration.version > 14) {
            assert!(!migration.sql.contains("pg_get_functiondef"), "V{}", migration.version);
        }
    }

    #[test]
    fn only_comments_have_other_characters_than_ascii() {
        for migration in MIGRATIONS {
            let odd = |line: &&str| !line.is_ascii() && !line.trim_start().starts_with("--");
            assert_eq!(migration.sql.lines().find(odd), None, "{}", migration.name);
        }
    }
}
