-- Detects a server whose data was restored to an earlier state, for example a physical backup that was started in place
-- of the original. Such a server has lost its latest promises, and no other check detects it. The class Openings in C#
-- makes the decisions. These functions only store the marks for it.
--
-- Every start of the server is an opening. An opening may serve after enough other slots have confirmed that this
-- database has every mark that they know of it. Until then, all functions for batches fail with CP005. While the
-- database is written to, its clients raise the mark about once a second, and the other slots store it.

-- The openings in which this database has served, each with its greatest mark.
CREATE TABLE caspaxos.opening (
    id      uuid        NOT NULL,
    mark    bigint      NOT NULL,
    started timestamptz NOT NULL, -- pg_postmaster_start_time() of the server.
    CONSTRAINT opening_pkey PRIMARY KEY (id),
    CONSTRAINT opening_is_one_start UNIQUE (started)
)
WITH (fillfactor = 20); -- One row changes every second. This leaves space for its next versions on the same page.

COMMENT ON TABLE caspaxos.opening IS
    'The server starts in which this acceptor has served. Never delete a row: the acceptor would count as an old copy.';

-- The marks of the other slots that this database knows: the greatest one of each opening.
CREATE TABLE caspaxos.heard (
    incarnation uuid   NOT NULL,
    opening     uuid   NOT NULL,
    mark        bigint NOT NULL,
    CONSTRAINT heard_pkey PRIMARY KEY (incarnation, opening)
)
WITH (fillfactor = 20);

COMMENT ON TABLE caspaxos.heard IS
    'The greatest known mark of each opening of the other slots. Shows if a slot was restored to an earlier state.';

-- Returns when the server started, whether this opening serves, why it must never serve, and the marks of all openings.
-- The last column is true if the opening waits on a server that cannot show whether it was promoted (rule R8).
CREATE FUNCTION caspaxos.opening_state(
    p_incarnation uuid,
    OUT started timestamptz, OUT serves boolean, OUT put_back text, OUT openings uuid[], OUT marks bigint[],
    OUT unproved boolean)
LANGUAGE sql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT pg_postmaster_start_time(), i.opened IS NOT DISTINCT FROM pg_postmaster_start_time(), i.put_back,
           coalesce((SELECT array_agg(o.id ORDER BY o.id) FROM caspaxos.opening AS o), '{}'),
           coalesce((SELECT array_agg(o.mark ORDER BY o.id) FROM caspaxos.opening AS o), '{}'),
           i.timeline < 0 AND i.timeline <> caspaxos.timeline() AND i.opened IS DISTINCT FROM pg_postmaster_start_time()
      FROM caspaxos.identity AS i
     WHERE i.incarnation = p_incarnation
$$;

-- Lets an opening serve. The caller must have asked the other slots before. If several callers do this at once, only
-- one adds the opening. Has no effect if the server was restarted in the meantime.
CREATE FUNCTION caspaxos.begin_to_serve(p_incarnation uuid, p_started timestamptz) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    UPDATE caspaxos.identity AS i SET opened = p_started
     WHERE i.incarnation = p_incarnation AND i.put_back IS NULL AND p_started = pg_postmaster_start_time()
       AND i.opened IS DISTINCT FROM p_started;
    IF FOUND THEN
        INSERT INTO caspaxos.opening (id, mark, started) VALUES (gen_random_uuid(), 1, p_started)
        ON CONFLICT (started) DO NOTHING;
    END IF;
END
$$;

-- Ends the service of this database forever, because another slot knows a mark that this database lacks.
CREATE FUNCTION caspaxos.end_service(p_incarnation uuid, p_started timestamptz, p_reason text) RETURNS void
LANGUAGE sql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
    UPDATE caspaxos.identity AS i SET opened = NULL, put_back = p_reason
     WHERE i.incarnation = p_incarnation AND i.put_back IS NULL AND p_started = pg_postmaster_start_time()
$$;

-- Raises the mark of the current opening.
CREATE FUNCTION caspaxos.raise_mark(p_incarnation uuid, OUT opening uuid, OUT mark bigint)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    -- This also checks that the commit will be durable. If other slots knew a mark that a crash has removed here, the
    -- service would end.
    PERFORM caspaxos.admit(p_incarnation, 'none');
    UPDATE caspaxos.opening AS o SET mark = o.mark + 1 WHERE o.started = pg_postmaster_start_time()
    RETURNING o.id, o.mark INTO STRICT opening, mark;
END
$$;

-- Returns the marks that this database knows of another slot. Works even while this database does not serve yet.
-- Otherwise servers that start together would wait for each other forever. A database that was restored to an earlier
-- state may lack marks, so its answer would prove nothing.
CREATE FUNCTION caspaxos.recall(p_incarnation uuid, p_other uuid) RETURNS TABLE (opening uuid, mark bigint)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
#variable_conflict use_column
BEGIN
    IF NOT EXISTS (SELECT FROM caspaxos.identity AS i
                    WHERE i.complete AND i.incarnation = p_incarnation AND i.put_back IS NULL) THEN
        RAISE EXCEPTION 'caspaxos: this database is not, or no longer, the acceptor with incarnation %', p_incarnation
            USING ERRCODE = 'CP001';
    END IF;
    RETURN QUERY SELECT h.opening, h.mark FROM caspaxos.heard AS h WHERE h.incarnation = p_other;
END
$$;

-- Stores a mark of another slot, and returns the marks that were known before.
CREATE FUNCTION caspaxos.hear(p_incarnation uuid, p_other uuid, p_opening uuid, p_mark bigint)
RETURNS TABLE (opening uuid, mark bigint)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
#variable_conflict use_column
BEGIN
    RETURN QUERY SELECT * FROM caspaxos.recall(p_incarnation, p_other);
    IF p_mark > coalesce((SELECT h.mark FROM caspaxos.heard AS h
                           WHERE h.incarnation = p_other AND h.opening = p_opening), 0)
    THEN
        INSERT INTO caspaxos.heard AS h (incarnation, opening, mark) VALUES (p_other, p_opening, p_mark)
        ON CONFLICT ON CONSTRAINT heard_pkey DO UPDATE SET mark = greatest(h.mark, excluded.mark);
    END IF;
END
$$;

-- Only silos may call hear and end_service. A false mark can end the service of a database, so the login of a client
-- could otherwise stop a cluster. Other clients only raise marks, and a silo reports them to the other slots.
REVOKE ALL ON caspaxos.opening, caspaxos.heard FROM PUBLIC;
REVOKE ALL ON FUNCTION
    caspaxos.opening_state(uuid), caspaxos.begin_to_serve(uuid, timestamptz), caspaxos.raise_mark(uuid),
    caspaxos.recall(uuid, uuid), caspaxos.hear(uuid, uuid, uuid, bigint),
    caspaxos.end_service(uuid, timestamptz, text)
FROM PUBLIC;
GRANT EXECUTE ON FUNCTION
    caspaxos.opening_state(uuid), caspaxos.begin_to_serve(uuid, timestamptz), caspaxos.raise_mark(uuid),
    caspaxos.recall(uuid, uuid)
TO caspaxos_acceptor;
GRANT EXECUTE ON FUNCTION
    caspaxos.hear(uuid, uuid, uuid, bigint), caspaxos.end_service(uuid, timestamptz, text)
TO caspaxos_eraser;
