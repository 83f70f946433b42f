//! The terminal's events, from a thread of crossterm's that has ended when they're dropped.
//!
//! crossterm only asks its thread to end, and all such threads share one lock and one wake-up. One that lingers could read the answer
//! to a question at the terminal, or miss its wake-up and keep the next screen blank until a key is pressed.

use std::future::poll_fn;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use crossterm::event::{Event, EventStream};
use futures_util::StreamExt;
use futures_util::task::AtomicWaker;

/// In the middle of an escape sequence, the thread waits for the rest and can't be woken.
const LONGEST_END: Duration = Duration::from_secs(1);

/// The fields are dropped in this order.
pub(super) struct Events {
    stream: EventStream,
    bell: Arc<Bell>,
    _end: ThreadEnd,
}

/// The thread holds it while it waits for an event.
struct Bell {
    /// The stream is polled only after an event. A poll without one spins on the thread's lock.
    is_awaited: AtomicBool,
    task: AtomicWaker,
    _held: mpsc::Sender<()>,
}

impl Wake for Bell {
    fn wake(self: Arc<Self>) {
        self.is_awaited.store(false, Ordering::SeqCst);
        self.task.wake();
    }
}

/// Waits until nobody holds the bell.
struct ThreadEnd(mpsc::Receiver<()>);

impl Drop for ThreadEnd {
    fn drop(&mut self) {
        _ = self.0.recv_timeout(LONGEST_END);
    }
}

impl Events {
    pub(super) fn new() -> Self {
        let (held, released) = mpsc::channel();
        let bell = Bell { is_awaited: AtomicBool::new(false), task: AtomicWaker::new(), _held: held };
        Self { stream: EventStream::new(), bell: Arc::new(bell), _end: ThreadEnd(released) }
    }

    /// No event is lost if the future is dropped.
    pub(super) async fn next(&mut self) -> Option<io::Result<Event>> {
        poll_fn(|context| {
            self.bell.task.register(context.waker());
            if self.bell.is_awaited.swap(true, Ordering::SeqCst) {
                return Poll::Pending;
            }
            let waker = Waker::from(self.bell.clone());
            let next = self.stream.poll_next_unpin(&mut Context::from_waker(&waker));
            if next.is_ready() {
                self.bell.is_awaited.store(false, Ordering::SeqCst);
            }
            next
        })
        .await
    }
}
