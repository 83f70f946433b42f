//! Divides the cases of a test between `cargo test` and the second set, which the CI workflow runs beside it.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Set {
    First,
    Second,
}

impl Set {
    /// The first set gets the `first` cases, and the second set gets all others.
    pub fn share<T>(self, first: usize, cases: impl IntoIterator<Item = T>) -> Vec<T> {
        let mut cases = Vec::from_iter(cases);
        let others = cases.split_off(first);
        if self == Self::First { cases } else { others }
    }
}

/// Makes a test for each set from `async fn name(set: Set)`, or after `sync` from a plain function. Arguments after the
/// name go to `tokio::test`.
macro_rules! in_two_sets {
    (sync $name:ident) => {
        mod $name {
            #[test]
            fn first_cases() {
                super::$name(super::Set::First);
            }

            #[test]
            #[ignore = "second set"]
            fn also_other_cases() {
                super::$name(super::Set::Second);
            }
        }
    };
    ($name:ident $(, $($option:tt)+)?) => {
        mod $name {
            #[tokio::test$(($($option)+))?]
            async fn first_cases() {
                super::$name(super::Set::First).await;
            }

            #[tokio::test$(($($option)+))?]
            #[ignore = "second set"]
            async fn also_other_cases() {
                super::$name(super::Set::Second).await;
            }
        }
    };
}

pub(crate) use in_two_sets;
