//! Gives the exporter's events to its history, too.

use std::sync::Arc;

use tokio::signal::unix::{SignalKind, signal};

use super::folder::{configured, shelf_in};
use crate::cli::screen::event_loop::utc_offset_s;
use crate::cli::{Options, print_err};
use crate::model::{Message, MessageSink};
use crate::recording::history::{Feed, Limits};
use crate::sampler::{self, Sampler};
use crate::text::clean;
use crate::tui::state;

const LEAST_FREE: u64 = 1 << 30;

/// Dropping it completes the newest file.
pub(in crate::cli) struct Keeping(Option<Arc<Feed>>);

impl Keeping {
    /// Nothing that goes wrong with the history stops the exporter.
    pub(in crate::cli) fn start(options: &Options, setup: &sampler::Setup) -> Self {
        let Some(folder) = configured(options) else { return Self(None) };
        // Without a handler, a limit on the size of files would kill the process.
        let _ = signal(SignalKind::from_raw(rustix::process::Signal::XFSZ.as_raw()));
        let settings = options.settings();
        let about = state::Setup {
            label: options
                .target
                .as_ref()
                .map(|target| target.label.clone().unwrap_or_else(|| target.name.clone())),
            thresholds: setup.thresholds,
            fallback_s: settings.worker.fallback.as_secs_f64(),
            utc_offset_s: utc_offset_s(),
            ..state::Setup::new(setup.conninfo.address())
        };
        let shelf = shelf_in(&folder, &setup.conninfo);
        let limits =
            Limits { keep: settings.history.keep, bytes: settings.history.size, least_free: LEAST_FREE };
        let warn = move |why: &str| {
            let place = clean(&folder.to_string_lossy());
            print_err(format_args!(
                "pgwake: warning: can't write the history in {place}: {why}; the metrics go on"
            ));
        };
        let started =
            Feed::start(shelf, limits, serde_json::to_value(about).unwrap_or_default(), warn.clone());
        Self(started.inspect_err(|error| warn(&error.to_string())).ok().map(Arc::new))
    }

    /// A sink for this sampler, whose samples then have what a reader needs.
    pub(in crate::cli) fn beside(
        &self,
        sampler: &mut Sampler,
        sink: Arc<dyn MessageSink>,
    ) -> Arc<dyn MessageSink> {
        let Some(feed) = self.0.clone() else { return sink };
        sampler.leave_trails();
        Arc::new(move |event: Message| {
            feed.emit(event.clone());
            sink.emit(event);
        })
    }
}

impl Drop for Keeping {
    fn drop(&mut self) {
        self.0.iter().for_each(|feed| feed.finish());
    }
}
