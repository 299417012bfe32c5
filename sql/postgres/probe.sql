-- Tests whether the database can still write. Reads do not show this: they also succeed if the disk is full, or if the
-- server was made read-only.

-- With a fill factor of 10, each row gets a page of its own. So each probe needs new space on the disk, but adds little
-- to the log. Each row is deleted at once, and vacuum frees its page.
CREATE TABLE caspaxos.probe (filler text NOT NULL)
WITH (fillfactor = 10, autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 500);

-- The table has no key. Without this, a publication for all tables would make the server refuse the deletion.
ALTER TABLE caspaxos.probe REPLICA IDENTITY FULL;

-- Inserts and deletes a row, durably. Each process calls this at most once a second, for its health checks.
CREATE FUNCTION caspaxos.prove_write(p_incarnation uuid) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    place tid;
BEGIN
    PERFORM caspaxos.admit(p_incarnation, 'none');
    INSERT INTO caspaxos.probe AS p (filler) VALUES (repeat('.', 400)) RETURNING p.ctid INTO place;
    DELETE FROM caspaxos.probe AS p WHERE p.ctid = place;
END
$$;
