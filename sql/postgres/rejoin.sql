-- Lets silos bring this replica back after its server was promoted or restored (rules R1 to R8). The class Rejoiner in
-- C# makes the decisions. The init runs this script. For a database of release 0.8 or earlier, its owner or an
-- administrator runs it at any time, and may repeat that.
--
-- These functions change only a database that cannot serve. From the claim until the end of the rejoin, put_back is set
-- in the identity row, so all other functions refuse. The error CP001 means that the claim no longer holds.

-- The claim: one row while the replica is rejoining.
CREATE TABLE IF NOT EXISTS caspaxos.rejoin (
    incarnation uuid   NOT NULL PRIMARY KEY,
    start       text   NOT NULL, -- See rejoin_start.
    formers     uuid[] NOT NULL, -- The incarnations that the database has had since it last served.
    unvoted     uuid             -- After a second promotion: the incarnation of the rejoin that it has interrupted.
);

-- Names this run of this server with these tables. It differs on every copy, and after every loss of commits.
CREATE OR REPLACE FUNCTION caspaxos.rejoin_start() RETURNS text
LANGUAGE sql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT concat_ws(' ', (SELECT c.system_identifier FROM pg_control_system() AS c),
                     (extract(epoch FROM pg_postmaster_start_time()) * 1000000)::bigint,
                     (SELECT d.oid FROM pg_database AS d WHERE d.datname = current_database()),
                     'caspaxos.identity'::regclass::oid, 'caspaxos.register'::regclass::oid)
$$;

-- Returns the present start, and the claim if there is one.
CREATE OR REPLACE FUNCTION caspaxos.rejoin_state(
    p_incarnation uuid, OUT start text, OUT claim_start text, OUT formers uuid[], OUT unvoted uuid)
LANGUAGE sql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT caspaxos.rejoin_start(), r.start, r.formers, r.unvoted
      FROM (SELECT) AS one LEFT JOIN caspaxos.rejoin AS r ON r.incarnation = p_incarnation
$$;

-- Does the same as recall, also for a database that is an old copy.
CREATE OR REPLACE FUNCTION caspaxos.rejoin_recall(p_other uuid) RETURNS TABLE (opening uuid, mark bigint)
LANGUAGE sql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT h.opening, h.mark FROM caspaxos.heard AS h WHERE h.incarnation = p_other
$$;

-- Returns the accepted record of a register, if the database has this start. Without a row, the ballot is null.
CREATE OR REPLACE FUNCTION caspaxos.rejoin_read(
    p_start text, p_key bytea, OUT counter bigint, OUT proposer uuid, OUT value bytea)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    SELECT r.accepted_counter, r.accepted_proposer, r.value INTO counter, proposer, value
      FROM caspaxos.register AS r WHERE r.key = p_key;
    -- A dump creates the key after it has loaded the rows.
    IF p_start <> caspaxos.rejoin_start() OR to_regclass('caspaxos.register_pkey') IS NULL THEN
        RAISE EXCEPTION 'caspaxos: this database has changed since it was examined' USING ERRCODE = 'CP001';
    END IF;
END
$$;

-- Gives a database that cannot serve a new incarnation, and records the server that it is on now. Its rows stay.
CREATE OR REPLACE FUNCTION caspaxos.rejoin_claim(
    p_held uuid, p_incarnation uuid, p_start text, p_formers uuid[], p_unvoted uuid, p_reason text) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    present bigint;
BEGIN
    IF to_regproc('caspaxos.timeline') IS NULL THEN -- The database is of release 0.8 or earlier.
        present := ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint;
    ELSE
        present := caspaxos.timeline();
    END IF;

    -- A dump creates the key and the trigger after it has loaded the rows.
    IF to_regclass('caspaxos.register_pkey') IS NULL OR NOT EXISTS (
        SELECT FROM pg_trigger AS t WHERE t.tgrelid = 'caspaxos.register'::regclass AND t.tgname = 'refuse_to_forget')
    THEN
        RAISE EXCEPTION 'caspaxos: the table of registers lacks its key or its trigger. Load the whole dump'
            USING ERRCODE = 'CP001';
    END IF;

    LOCK TABLE caspaxos.guard IN EXCLUSIVE MODE;
    UPDATE caspaxos.identity AS i
       SET incarnation = p_incarnation, complete = true, opened = NULL, put_back = p_reason,
           system_identifier = (SELECT c.system_identifier FROM pg_control_system() AS c),
           timeline = present,
           database_oid = (SELECT d.oid FROM pg_database AS d WHERE d.datname = current_database()),
           identity_oid = 'caspaxos.identity'::regclass, register_oid = 'caspaxos.register'::regclass
     WHERE i.incarnation = p_held AND p_start = caspaxos.rejoin_start()
       AND (i.put_back IS NOT NULL OR (SELECT d.in_place FROM caspaxos.describe() AS d) <> ''
            OR (i.timeline <> present AND i.opened IS DISTINCT FROM pg_postmaster_start_time()));
    IF NOT FOUND THEN
        RAISE EXCEPTION 'caspaxos: this database has changed since it was examined' USING ERRCODE = 'CP001';
    END IF;
    DELETE FROM caspaxos.rejoin;
    INSERT INTO caspaxos.rejoin (incarnation, start, formers, unvoted)
    VALUES (p_incarnation, p_start, p_formers, p_unvoted);
END
$$;

-- Checks that the claim holds, and keeps it so until the commit. Only functions of this schema may call it.
CREATE OR REPLACE FUNCTION caspaxos.rejoin_admit(p_incarnation uuid) RETURNS void
LANGUAGE plpgsql VOLATILE
AS $$
BEGIN
    IF current_setting('transaction_isolation') <> 'read committed' THEN
        RAISE EXCEPTION 'caspaxos: transaction_isolation is "%", must be "read committed"',
            current_setting('transaction_isolation') USING ERRCODE = 'CP002';
    END IF;

    LOCK TABLE caspaxos.guard IN EXCLUSIVE MODE;
    IF NOT EXISTS (SELECT FROM caspaxos.identity AS i JOIN caspaxos.rejoin AS r USING (incarnation)
                    WHERE incarnation = p_incarnation AND i.put_back IS NOT NULL AND r.start = caspaxos.rejoin_start())
    THEN
        RAISE EXCEPTION 'caspaxos: this database is not, or no longer, rejoining as incarnation %', p_incarnation
            USING ERRCODE = 'CP001';
    END IF;
END
$$;

-- Returns a page in the form of scan, with the heads of the values.
CREATE OR REPLACE FUNCTION caspaxos.rejoin_scan(p_incarnation uuid, p_after bytea, p_limit integer)
RETURNS TABLE (key bytea, counter bigint, proposer uuid, value bytea, promised_counter bigint, promised_proposer uuid)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET jit = off
AS $$
#variable_conflict use_column
BEGIN
    PERFORM caspaxos.rejoin_admit(p_incarnation);
    RETURN QUERY
    SELECT r.key, r.accepted_counter, r.accepted_proposer, substring(r.value FROM 1 FOR 48),
           r.promised_counter, r.promised_proposer
      FROM caspaxos.register AS r WHERE r.key > p_after ORDER BY r.key LIMIT p_limit;
    RETURN QUERY
    SELECT NULL::bytea, i.floor_counter, i.floor_proposer, NULL::bytea, i.version_floor, i.floor_proposer
      FROM caspaxos.identity AS i;
END
$$;

-- Replaces rows, whatever they hold. A null value removes the row.
CREATE OR REPLACE FUNCTION caspaxos.rejoin_write(
    p_incarnation uuid, p_keys bytea[], p_promised_counters bigint[], p_promised_proposers uuid[],
    p_counters bigint[], p_proposers uuid[], p_values bytea[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $$
BEGIN
    PERFORM caspaxos.rejoin_admit(p_incarnation);
    PERFORM set_config('caspaxos.erasing', 'yes', true);
    DELETE FROM caspaxos.register AS r
     WHERE r.key = ANY (ARRAY(SELECT q.key FROM unnest(p_keys, p_values) AS q (key, value) WHERE q.value IS NULL));
    PERFORM set_config('caspaxos.erasing', 'no', true);
    INSERT INTO caspaxos.register
        (key, promised_counter, promised_proposer, accepted_counter, accepted_proposer, value)
    SELECT * FROM unnest(p_keys, p_promised_counters, p_promised_proposers, p_counters, p_proposers, p_values)
                  AS q (key, promised_counter, promised_proposer, counter, proposer, value)
     WHERE q.value IS NOT NULL
    ON CONFLICT ON CONSTRAINT register_pkey DO UPDATE SET
        promised_counter = excluded.promised_counter, promised_proposer = excluded.promised_proposer,
        accepted_counter = excluded.accepted_counter, accepted_proposer = excluded.accepted_proposer,
        value = excluded.value;
END
$$;

-- Adopts the configuration, raises the floors and ends the claim. The database is then admitted as after a restart.
CREATE OR REPLACE FUNCTION caspaxos.rejoin_finish(
    p_incarnation uuid, p_configuration jsonb, p_counter bigint, p_proposer uuid, p_version bigint) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    new_epoch CONSTANT bigint := p_configuration->>'epoch';
BEGIN
    PERFORM caspaxos.rejoin_admit(p_incarnation);
    UPDATE caspaxos.identity AS i SET floor_counter = p_counter, floor_proposer = p_proposer
     WHERE (i.floor_counter, i.floor_proposer) < (p_counter, p_proposer);
    UPDATE caspaxos.identity AS i
       SET epoch = new_epoch, is_member = true, configuration = p_configuration,
           version_floor = greatest(i.version_floor, p_version), opened = NULL, put_back = NULL;
    INSERT INTO caspaxos.configuration (epoch, content) VALUES (new_epoch, p_configuration) ON CONFLICT DO NOTHING;
    DELETE FROM caspaxos.rejoin;
END
$$;

-- The functions run with the rights of their owner, and must not get those of an administrator.
DO $$
DECLARE
    owner CONSTANT regrole := (SELECT c.relowner FROM pg_catalog.pg_class AS c
                                WHERE c.oid = 'caspaxos.register'::regclass);
    one record;
BEGIN
    EXECUTE format('ALTER TABLE caspaxos.rejoin OWNER TO %s', owner);
    REVOKE ALL ON caspaxos.rejoin FROM PUBLIC;
    FOR one IN SELECT p.oid::regprocedure AS name, p.prosecdef FROM pg_catalog.pg_proc AS p
                WHERE p.pronamespace = 'caspaxos'::regnamespace AND starts_with(p.proname, 'rejoin_')
    LOOP
        EXECUTE format('ALTER FUNCTION %s OWNER TO %s', one.name, owner);
        EXECUTE format('REVOKE ALL ON FUNCTION %s FROM PUBLIC', one.name);
        IF one.prosecdef THEN
            EXECUTE format('GRANT EXECUTE ON FUNCTION %s TO caspaxos_eraser', one.name);
        END IF;
    END LOOP;
END
$$;
