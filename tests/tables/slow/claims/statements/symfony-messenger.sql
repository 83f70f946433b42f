-- claim
SELECT m.* FROM messenger_messages m WHERE (m.delivered_at is null OR m.delivered_at < '2026-01-01') AND (m.queue_name = 'mail')
ORDER BY available_at LIMIT 1 FOR UPDATE;

-- other: a count
SELECT COUNT(m.id) FROM messenger_messages m WHERE (m.delivered_at is null OR m.delivered_at < '2026-01-01') AND (m.queue_name = 'mail');
