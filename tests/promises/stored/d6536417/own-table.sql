SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

SET default_tablespace = '';

SET default_table_access_method = heap;

CREATE TABLE public.email_tasks (
    id bigint NOT NULL,
    kind text NOT NULL,
    payload jsonb DEFAULT '{}'::jsonb NOT NULL,
    state text DEFAULT 'new'::text NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    last_error text,
    run_at timestamp with time zone DEFAULT now() NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    locked_by text,
    locked_at timestamp with time zone,
    finished_at timestamp with time zone,
    priority integer DEFAULT 0 NOT NULL
);

ALTER TABLE public.email_tasks ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.email_tasks_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

INSERT INTO public.email_tasks OVERRIDING SYSTEM VALUE VALUES (1, 'invoice', '{"n": 1}', 'sent', 1, NULL, '2024-12-26 12:01:00+00', '2024-12-26 12:01:00+00', NULL, NULL, '2024-12-26 12:01:03+00', 0);
INSERT INTO public.email_tasks OVERRIDING SYSTEM VALUE VALUES (2, 'bounce', '{"n": 2}', 'dead', 3, 'SMTP 550 mailbox is full', '2024-12-26 12:02:00+00', '2024-12-26 12:02:00+00', NULL, NULL, '2024-12-26 12:02:03+00', 0);
INSERT INTO public.email_tasks OVERRIDING SYSTEM VALUE VALUES (3, 'bounce', '{"n": 3}', 'new', 1, 'SMTP 550 mailbox is full', '2024-12-26 12:03:00+00', '2024-12-26 12:03:00+00', NULL, NULL, NULL, 0);
INSERT INTO public.email_tasks OVERRIDING SYSTEM VALUE VALUES (6, 'resize', '{"n": 6}', 'new', 1, NULL, '2024-12-26 12:06:00+00', '2024-12-26 12:06:00+00', NULL, NULL, NULL, 0);
INSERT INTO public.email_tasks OVERRIDING SYSTEM VALUE VALUES (7, 'report', '{"n": 7}', 'new', 0, NULL, '2099-01-01 00:00:00+00', '2024-12-26 12:07:00+00', NULL, NULL, NULL, 0);
INSERT INTO public.email_tasks OVERRIDING SYSTEM VALUE VALUES (10, 'newsletter', '{"n": 10}', 'new', 0, NULL, '2024-12-26 12:10:00+00', '2024-12-26 12:10:00+00', NULL, NULL, NULL, 0);
INSERT INTO public.email_tasks OVERRIDING SYSTEM VALUE VALUES (4, 'resize', '{"n": 4}', 'sending', 1, NULL, '2024-12-26 12:04:00+00', '2024-12-26 12:04:00+00', 'w-crashed', '2024-12-26 12:04:00+00', NULL, 0);
INSERT INTO public.email_tasks OVERRIDING SYSTEM VALUE VALUES (5, 'resize', '{"n": 5}', 'sending', 1, NULL, '2024-12-26 12:05:00+00', '2024-12-26 12:05:00+00', 'w-crashed', '2024-12-26 12:05:00+00', NULL, 0);
INSERT INTO public.email_tasks OVERRIDING SYSTEM VALUE VALUES (8, 'report', '{"n": 8}', 'cancelled', 0, 'ordered twice', '2024-12-26 12:08:00+00', '2024-12-26 12:08:00+00', NULL, NULL, NULL, 0);
INSERT INTO public.email_tasks OVERRIDING SYSTEM VALUE VALUES (9, 'report', '{"n": 9}', 'new', 0, NULL, '2024-12-26 12:09:00+00', '2024-12-26 12:09:00+00', NULL, NULL, NULL, 5);

SELECT pg_catalog.setval('public.email_tasks_id_seq', 10, true);

ALTER TABLE ONLY public.email_tasks
    ADD CONSTRAINT email_tasks_pkey PRIMARY KEY (id);

CREATE INDEX email_tasks_state_run_at_idx ON public.email_tasks USING btree (state, run_at);
