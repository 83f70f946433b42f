//! Older releases of libraries, named `LIBRARY@RELEASE`. Each is installed from the manifest of the library's driver,
//! with the release put in. If the library has a script `older_actions`, that has its cases.

/// At least one release for each schema that the registries have.
pub const RELEASES: &[&str] = &[
    "bullmq@6.0.0",
    "dbos@1.14.0",
    "dbos@2.10.0",
    "dbos@2.31.1",
    "dbos@3.0.0",
    "dbos@3.2.0",
    "dbos@3.4.0",
    "django-tasks@0.4.0",
    "django-tasks@0.6.1",
    "django-tasks@0.8.1",
    "graphile-worker@0.15.1",
    "graphile-worker@0.16.6",
    "graphile-worker@0.17.3",
    "pg-boss@9.0.3",
    "pg-boss@10.0.0",
    "pg-boss@10.0.6",
    "pg-boss@10.1.1",
    "pg-boss@10.4.2",
    "pg-boss@11.0.8",
    "pg-boss@11.1.2",
    "pg-boss@12.5.4",
    "pg-boss@12.9.0",
    "pg-boss@12.11.2",
    "pg-boss@12.12.0",
    "pg-boss@12.18.3",
    "pgqueuer@1.6.0",
    "procrastinate@2.0.0",
    "procrastinate@2.5.0",
    "procrastinate@2.6.0",
    "procrastinate@2.8.0",
    "procrastinate@2.14.1",
    "procrastinate@2.15.1",
    "procrastinate@3.0.2",
    "procrastinate@3.1.0",
    "procrastinate@3.2.2",
];

/// The library, and its release if the name has one.
pub fn split(name: &str) -> (&str, Option<&str>) {
    name.split_once('@').map_or((name, None), |(library, release)| (library, Some(release)))
}
