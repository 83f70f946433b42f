//! Polls the workers' steps while a dashboard shows them.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::sleep;

use crate::model::{Message, MessageSink, Trouble};
use crate::postgres::{Conninfo, Error, Purpose, Session};
use crate::queue::{self, StepReader};

const EVERY: Duration = Duration::from_millis(250);
const TRY_AGAIN: Duration = Duration::from_secs(5);
const TRY_AGAIN_AT_LIMIT: Duration = Duration::from_secs(30);

/// Emits the steps of all workers while `on` is true. Workers only report steps while they are being watched.
pub async fn watch(conninfo: Conninfo, sink: Arc<dyn MessageSink>, mut on: watch::Receiver<bool>) {
    let mut reported = None;
    while on.wait_for(|on| *on).await.is_ok() {
        let error = tokio::select! {
            off = on.wait_for(|on| !*on) => match off {
                Ok(_) => continue,
                Err(_) => return,
            },
            Err(error) = follow(&conninfo, sink.as_ref()) => error,
        };
        let why = error.details().to_string();
        // Only pgwake's workers report steps, and most databases have none.
        let is_expected = matches!(error.trouble(), Trouble::Missing | Trouble::NoPrivilege);
        if reported.as_ref() != Some(&why) && !is_expected {
            let text = crate::text::clean(&format!("can't show the steps of workers: {why}"));
            sink.emit(Message::Note(crate::model::Note { warn: true, text }));
            reported = Some(why);
        }
        sleep(if error.is_connection_limit() || is_expected { TRY_AGAIN_AT_LIMIT } else { TRY_AGAIN })
            .await;
    }
}

/// Emits steps until the session is lost.
async fn follow(conninfo: &Conninfo, sink: &dyn MessageSink) -> Result<Infallible, Error> {
    // Connect like the LISTEN session: a pooler would pass the advisory lock on to other clients.
    let session = Session::connect(conninfo.for_listening(), Purpose::Stats).await?;
    if session.is_behind_pooler() {
        return Err(Error::Changed("it needs a session of its own, but there's a pooler; see --listen"));
    }
    queue::watch_workers(&session).await?;
    let mut reader = StepReader::default();
    loop {
        for moments in reader.read(&session).await? {
            sink.emit(Message::Moments(moments));
        }
        sleep(EVERY).await;
    }
}
