-- The rules of an acceptor in SQL (paper section 2.2). The reference is Acceptor.Decide in C#. Tests run random
-- sequences through both and compare the results. One call is one round trip, one transaction and one commit.
--
-- All functions rely on these conditions:
--   * READ COMMITTED and VOLATILE: each statement in a function sees everything that was committed before it began. One
--     snapshot for the whole transaction could confirm outdated rows. So other isolation levels are refused.
--   * One order of locks: first the guard, then the rows in the order of their keys. So batches cannot deadlock.
--   * The guard is a lock on the empty table caspaxos.guard. Only these functions can take it. Writers share it
--     (ROW SHARE), and an erasure holds it alone (EXCLUSIVE). A writer takes the guard before it reads the floors and
--     the epoch, so they stay valid until its commit. pg_dump and autovacuum do not conflict with writers.
--   * Impossibly high numbers are refused: see counter_limit.
--
-- Errors:
--   CP001  This database is not, or no longer, the acceptor that the caller means.
--   CP002  The settings of the session are wrong: it could lose a commit, or overlook one.
--   CP003  The call is malformed.
--   CP004  The scan belongs to another configuration epoch.
--   CP005  The server was restarted or replaced, and may not serve yet (openings.sql).
--   CP006  The configuration contradicts the one that this database has (configuration.sql).
--   CP007  The tables are not empty, so they cannot get an identity (configuration.sql).
--
-- Replies:
--   1 promised, 2 accepted, 4 report, 5 erased, 6 kept.
--   3 refused. Its value is the greatest ballot that the register can ever have accepted here: 8 bytes of counter, and
--     16 bytes of proposer.
--   7 fenced, 8 behind: the epoch of the caller is too old or too new. 9 denied: this database is no member of the
--     cluster any more. The counter is the epoch of this database.
--   10 all accepted: the only row for a batch of accepts. Each register has promised the next ballot of its call.
-- If nothing is accepted, replies 1 and 4 contain the version floor of the identity row. This includes rows that hold
-- only a promise, because the register may have been erased before that promise. In all other replies it is 0.

-- Returns the greatest permitted counter of a ballot, which is also the greatest permitted version. It is the number of
-- microseconds from the year 1 to a century from now, like Ballot.CounterLimit in C#. If a ballot could have the
-- greatest bigint, the register could never get a higher one. This limit rises with time, so a higher ballot is always
-- possible later.
CREATE FUNCTION caspaxos.counter_limit() RETURNS bigint
LANGUAGE sql STABLE
AS $$
    SELECT (extract(epoch FROM now()) * 1000000)::bigint + 65291356800000000
$$;

-- Checks that the caller means this database, and takes the guard: 'shared', 'exclusive' or 'none'. Only functions of
-- this schema may call it, because it uses the search path of its caller.
CREATE FUNCTION caspaxos.admit(
    p_incarnation uuid, p_guard text,
    OUT epoch bigint, OUT is_member boolean, OUT floor_counter bigint, OUT floor_proposer uuid,
    OUT version_floor bigint)
LANGUAGE plpgsql VOLATILE
AS $$
#variable_conflict use_column
DECLARE
    intact boolean;
    opened timestamptz;
BEGIN
    IF current_setting('transaction_isolation') <> 'read committed' THEN
        RAISE EXCEPTION 'caspaxos: transaction_isolation is "%", must be "read committed"',
            current_setting('transaction_isolation') USING ERRCODE = 'CP002';
    END IF;
    IF current_setting('synchronous_commit') NOT IN ('on', 'remote_apply') THEN
        RAISE EXCEPTION 'caspaxos: synchronous_commit is "%", must be "on"',
            current_setting('synchronous_commit') USING ERRCODE = 'CP002';
    END IF;

    IF p_guard = 'exclusive' THEN
        LOCK TABLE caspaxos.guard IN EXCLUSIVE MODE;
    ELSIF p_guard = 'shared' THEN
        PERFORM FROM caspaxos.guard FOR KEY SHARE; -- Locks the empty table in ROW SHARE mode.
    END IF;

    -- This is a separate statement, so it sees everything that was committed before we got the guard.
    SELECT i.epoch, i.is_member, i.floor_counter, i.floor_proposer, i.version_floor,
           i.complete AND i.incarnation = p_incarnation
               AND i.identity_oid = i.tableoid AND i.register_oid = 'caspaxos.register'::regclass::oid,
           i.opened
      INTO epoch, is_member, floor_counter, floor_proposer, version_floor, intact, opened
      FROM caspaxos.identity i;
    IF intact IS NOT TRUE THEN
        RAISE EXCEPTION 'caspaxos: this database is not, or no longer, the acceptor with incarnation %', p_incarnation
            USING ERRCODE = 'CP001';
    END IF;
    IF opened IS DISTINCT FROM pg_postmaster_start_time() THEN
        RAISE EXCEPTION 'caspaxos: the server was restarted or replaced, and may not serve yet'
            USING ERRCODE = 'CP005';
    END IF;
END
$$;

-- Answers some calls of a batch after its statement has run, and writes nothing. An accept whose ballot and value are
-- stored is confirmed. Every other call gets a refusal with its reason. Only functions of this schema may call it,
-- because it uses the settings of its caller.
CREATE FUNCTION caspaxos.compare(
    p_ordinals integer[], p_keys bytea[], p_counters bigint[], p_proposers uuid[], p_values bytea[],
    p_floor_counter bigint, p_floor_proposer uuid)
RETURNS TABLE (ordinal integer, reply integer, counter bigint, proposer uuid, value bytea, version_floor bigint)
LANGUAGE plpgsql VOLATILE
AS $$
#variable_conflict use_column
DECLARE
    zero CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
BEGIN
    RETURN QUERY
    SELECT b.ordinal,
           CASE WHEN b.again THEN 2 ELSE 3 END,
           CASE WHEN b.again OR (b.promised_counter, b.promised_proposer) >= (b.accepted_counter, b.accepted_proposer)
                THEN b.promised_counter ELSE b.accepted_counter END,
           CASE WHEN b.again OR (b.promised_counter, b.promised_proposer) >= (b.accepted_counter, b.accepted_proposer)
                THEN b.promised_proposer ELSE b.accepted_proposer END,
           CASE WHEN b.again THEN NULL
                WHEN (b.accepted_counter, b.accepted_proposer) = (0, zero) -- An accepted record may have been erased.
                THEN int8send(p_floor_counter) || uuid_send(p_floor_proposer)
                ELSE int8send(b.accepted_counter) || uuid_send(b.accepted_proposer) END,
           0::bigint
      FROM (SELECT o.i AS ordinal,
                   coalesce(r.promised_counter, p_floor_counter) AS promised_counter,
                   coalesce(r.promised_proposer, p_floor_proposer) AS promised_proposer,
                   coalesce(r.accepted_counter, 0) AS accepted_counter,
                   coalesce(r.accepted_proposer, zero) AS accepted_proposer,
                   coalesce((r.accepted_counter, r.accepted_proposer) = (p_counters[o.i], p_proposers[o.i])
                            AND (r.accepted_counter, r.accepted_proposer) <> (0, zero)
                            AND r.value = p_values[o.i], false) AS again
              FROM unnest(p_ordinals) AS o (i) LEFT JOIN caspaxos.register AS r ON r.key = p_keys[o.i]) AS b;
END
$$;

-- Handles a batch of prepares and accepts. A call with a null value is a prepare, and its next ballot is ignored. The
-- keys must ascend strictly, because rows are locked in this order, and because one statement can change a row only
-- once (see write_repeated).
CREATE FUNCTION caspaxos.write(
    p_incarnation uuid, p_epoch bigint, p_keys bytea[],
    p_counters bigint[], p_proposers uuid[], p_values bytea[], p_next_counters bigint[], p_next_proposers uuid[])
RETURNS TABLE (ordinal integer, reply integer, counter bigint, proposer uuid, value bytea, version_floor bigint)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off -- Otherwise the plan for a small table would stay in use after the table has grown.
SET enable_bitmapscan = off
SET plan_cache_mode = force_generic_plan
SET jit = off
AS $$
#variable_conflict use_column
DECLARE
    zero CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
    calls CONSTANT integer := cardinality(p_keys);
    me record;
    this integer := 1;
    beaten integer[] := '{}';
    key bytea;
    promised_counter bigint;
    promised_proposer uuid;
    accepted_counter bigint;
    accepted_proposer uuid;
    current_value bytea;
BEGIN
    IF caspaxos.counter_limit() < ANY (p_counters) OR caspaxos.counter_limit() < ANY (p_next_counters) THEN
        RAISE EXCEPTION 'caspaxos: malformed: a ballot is more than a century ahead of this server''s clock (%)', now()
            USING ERRCODE = 'CP003', HINT = 'Correct the clock that is wrong.';
    END IF;
    SELECT * INTO me FROM caspaxos.admit(p_incarnation, 'shared');
    IF p_epoch <> me.epoch OR NOT me.is_member THEN
        RETURN QUERY
        SELECT i, CASE WHEN p_epoch < me.epoch THEN 7 WHEN p_epoch > me.epoch THEN 8 ELSE 9 END,
               me.epoch, zero, NULL::bytea, 0::bigint
          FROM generate_series(1, calls) AS i;
        RETURN;
    END IF;

    -- This one statement decides and writes (rule 2). ON CONFLICT locks the newest committed version of a row.
    -- RETURNING lists the calls that succeeded, in the order of their keys. In the row to insert, the accepted ballot
    -- is zero for a prepare, and the ballot of the call for an accept.
    FOR key, promised_counter, promised_proposer, accepted_counter, accepted_proposer, current_value IN
        INSERT INTO caspaxos.register AS r
            (promised_counter, accepted_counter, promised_proposer, accepted_proposer, key, value)
        SELECT CASE WHEN q.value IS NOT NULL AND (q.next_counter, q.next_proposer) > (q.counter, q.proposer)
                    THEN q.next_counter ELSE q.counter END,
               CASE WHEN q.value IS NULL THEN 0 ELSE q.counter END,
               CASE WHEN q.value IS NOT NULL AND (q.next_counter, q.next_proposer) > (q.counter, q.proposer)
                    THEN q.next_proposer ELSE q.proposer END,
               CASE WHEN q.value IS NULL THEN zero ELSE q.proposer END,
               q.key, coalesce(q.value, '')
          FROM unnest(p_keys, p_counters, p_proposers, p_values, p_next_counters, p_next_proposers)
               AS q (key, counter, proposer, value, next_counter, next_proposer)
               -- A missing row counts as a promise of the floor. No row can be removed while we hold the guard. A row
               -- that another writer adds now has passed the same floor, so it would refuse the calls that are left out
               -- here.
         WHERE CASE WHEN q.value IS NULL
                    THEN (q.counter, q.proposer) > (me.floor_counter, me.floor_proposer)
                         AND (q.counter, q.proposer) > (0, zero)
                    ELSE (q.counter, q.proposer) >= (me.floor_counter, me.floor_proposer)
                         AND (q.counter, q.proposer) > (0, zero) END
            OR ((q.counter, q.proposer) > (0, zero)
                -- EXISTS would do the same, but its plan may be a hash of the whole table.
                AND (SELECT true FROM caspaxos.register AS e WHERE e.key = q.key))
         ORDER BY q.key
        ON CONFLICT ON CONSTRAINT register_pkey DO UPDATE SET
            promised_counter = excluded.promised_counter,
            promised_proposer = excluded.promised_proposer,
            accepted_counter = CASE WHEN (excluded.accepted_counter, excluded.accepted_proposer) = (0, zero)
                                    THEN r.accepted_counter ELSE excluded.accepted_counter END,
            accepted_proposer = CASE WHEN (excluded.accepted_counter, excluded.accepted_proposer) = (0, zero)
                                     THEN r.accepted_proposer ELSE excluded.accepted_proposer END,
            value = CASE WHEN (excluded.accepted_counter, excluded.accepted_proposer) = (0, zero)
                         THEN r.value ELSE excluded.value END
         WHERE CASE WHEN (excluded.accepted_counter, excluded.accepted_proposer) = (0, zero)
                    -- A prepare must be above both ballots. An equal one is refused: a ballot names one attempt.
                    THEN (excluded.promised_counter, excluded.promised_proposer)
                             > (r.promised_counter, r.promised_proposer)
                         AND (excluded.promised_counter, excluded.promised_proposer)
                             > (r.accepted_counter, r.accepted_proposer)
                    -- An accept must not be below the promised ballot, and must be above the accepted one.
                    ELSE (excluded.accepted_counter, excluded.accepted_proposer)
                             >= (r.promised_counter, r.promised_proposer)
                         AND (excluded.accepted_counter, excluded.accepted_proposer)
                             > (r.accepted_counter, r.accepted_proposer) END
        RETURNING r.key, r.promised_counter, r.promised_proposer, r.accepted_counter, r.accepted_proposer, r.value
    LOOP
        WHILE p_keys[this] < key LOOP
            beaten := beaten || this;
            this := this + 1;
        END LOOP;
        IF p_keys[this] IS DISTINCT FROM key OR p_keys[this + 1] <= key THEN
            RAISE EXCEPTION 'caspaxos: the keys of a batch must ascend' USING ERRCODE = 'CP003';
        END IF;
        ordinal := this;
        IF p_values[this] IS NULL THEN
            reply := 1;
            counter := accepted_counter;
            proposer := accepted_proposer;
            value := current_value;
            version_floor := CASE WHEN (accepted_counter, accepted_proposer) = (0, zero)
                                  THEN me.version_floor ELSE 0 END;
        ELSE
            reply := 2;
            counter := promised_counter;
            proposer := promised_proposer;
            value := NULL;
            version_floor := 0;
        END IF;
        RETURN NEXT;
        this := this + 1;
    END LOOP;
    FOR i IN this..calls LOOP
        beaten := beaten || i;
    END LOOP;
    IF cardinality(beaten) = 0 THEN
        RETURN;
    END IF;

    RETURN QUERY
    SELECT * FROM caspaxos.compare(beaten, p_keys, p_counters, p_proposers, p_values, me.floor_counter,
                                   me.floor_proposer);
END
$$;

-- Does the same as write for a batch that contains a key more than once. It divides the batch where a key
-- repeats, and handles the parts in their order.
CREATE FUNCTION caspaxos.write_repeated(
    p_incarnation uuid, p_epoch bigint, p_keys bytea[],
    p_counters bigint[], p_proposers uuid[], p_values bytea[], p_next_counters bigint[], p_next_proposers uuid[])
RETURNS TABLE (ordinal integer, reply integer, counter bigint, proposer uuid, value bytea, version_floor bigint)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    first integer := 1;
BEGIN
    FOR i IN 1..cardinality(p_keys) LOOP
        IF p_keys[i] < p_keys[i - 1] THEN
            RAISE EXCEPTION 'caspaxos: the keys of a batch must ascend' USING ERRCODE = 'CP003';
        END IF;
        CONTINUE WHEN p_keys[i] < p_keys[i + 1];
        RETURN QUERY
        SELECT first + w.ordinal - 1, w.reply, w.counter, w.proposer, w.value, w.version_floor
          FROM caspaxos.write(p_incarnation, p_epoch, p_keys[first:i], p_counters[first:i], p_proposers[first:i],
                              p_values[first:i], p_next_counters[first:i], p_next_proposers[first:i]) AS w;
        first := i + 1;
    END LOOP;
END
$$;

-- Returns the accepted records. It takes no lock, because one statement reads the epoch, the rows and the version floor
-- at one moment. If the floor were read earlier, it could be too low for a register that was erased in between.
CREATE FUNCTION caspaxos.read(p_incarnation uuid, p_epoch bigint, p_keys bytea[])
RETURNS TABLE (ordinal integer, reply integer, counter bigint, proposer uuid, value bytea, version_floor bigint)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_hashjoin = off -- Hash joins and merge joins would read the whole table.
SET enable_mergejoin = off
SET plan_cache_mode = force_generic_plan
SET jit = off
AS $$
#variable_conflict use_column
DECLARE
    zero CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
BEGIN
    PERFORM caspaxos.admit(p_incarnation, 'none');
    RETURN QUERY
    SELECT q.ordinal::integer,
           CASE WHEN p_epoch < i.epoch THEN 7 WHEN p_epoch > i.epoch THEN 8 WHEN NOT i.is_member THEN 9 ELSE 4 END,
           CASE WHEN i.serves THEN coalesce(r.accepted_counter, 0) ELSE i.epoch END,
           coalesce(r.accepted_proposer, zero),
           CASE WHEN i.serves THEN r.value END,
           CASE WHEN NOT i.serves OR (r.accepted_counter, r.accepted_proposer) <> (0, zero)
                THEN 0 ELSE i.version_floor END -- Also without a row, because the comparison is then null.
      FROM (SELECT d.*, d.epoch = p_epoch AND d.is_member AS serves FROM caspaxos.identity AS d) AS i
           CROSS JOIN unnest(p_keys) WITH ORDINALITY AS q (key, ordinal)
           LEFT JOIN caspaxos.register AS r ON r.key = q.key
     WHERE i.incarnation = p_incarnation;
    IF NOT FOUND AND cardinality(p_keys) > 0 THEN
        RAISE EXCEPTION 'caspaxos: this database is no longer the acceptor with incarnation %', p_incarnation
            USING ERRCODE = 'CP001';
    END IF;
END
$$;

-- Removes rows that hold a tombstone or only a promise, if their accepted ballot is still the given one. Raises the
-- floor to the greatest ballot of these rows, and the version floor to the greatest version of the tombstones. It holds
-- the guard alone. Otherwise a writer could read the old floors, and insert a row after the erasure.
CREATE FUNCTION caspaxos.erase(
    p_incarnation uuid, p_epoch bigint, p_keys bytea[], p_counters bigint[], p_proposers uuid[], p_versions bigint[])
RETURNS TABLE (ordinal integer, reply integer, counter bigint, proposer uuid, value bytea, version_floor bigint)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET plan_cache_mode = force_generic_plan
SET jit = off
AS $$
#variable_conflict use_column
DECLARE
    zero CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
    me record;
    gone record;
    version_max CONSTANT bigint := caspaxos.counter_limit();
    new_counter bigint;
    new_proposer uuid;
    new_version bigint;
BEGIN
    SELECT * INTO me FROM caspaxos.admit(p_incarnation, 'exclusive');
    IF p_epoch <> me.epoch OR NOT me.is_member THEN
        RETURN QUERY
        SELECT i, CASE WHEN p_epoch < me.epoch THEN 7 WHEN p_epoch > me.epoch THEN 8 ELSE 9 END,
               me.epoch, zero, NULL::bytea, 0::bigint
          FROM generate_series(1, cardinality(p_keys)) AS i;
        RETURN;
    END IF;

    new_counter := me.floor_counter;
    new_proposer := me.floor_proposer;
    new_version := me.version_floor;
    version_floor := 0;
    PERFORM set_config('caspaxos.erasing', 'yes', true);
    FOR i IN 1..cardinality(p_keys) LOOP
        IF (p_versions[i] BETWEEN 0 AND version_max) IS NOT TRUE THEN
            RAISE EXCEPTION 'caspaxos: malformed: version % is not one of 0 to %', p_versions[i], version_max
                USING ERRCODE = 'CP003';
        END IF;
        ordinal := i;
        DELETE FROM caspaxos.register AS r
         WHERE r.key = p_keys[i] AND (r.accepted_counter, r.accepted_proposer) = (p_counters[i], p_proposers[i])
           -- The second byte contains the kind of record, as in RecordCodec.IsTombstone. The appended byte prevents an
           -- error if the value is shorter.
           AND ((r.accepted_counter, r.accepted_proposer) = (0, zero)
                OR get_byte(substring(r.value FROM 2 FOR 1) || decode('00', 'hex'), 0) & 3 = 2)
        RETURNING r.promised_counter, r.promised_proposer, r.accepted_counter, r.accepted_proposer INTO gone;
        IF FOUND THEN
            -- The promise must outlive the row. Otherwise a lower ballot could be accepted again.
            IF (gone.promised_counter, gone.promised_proposer) > (new_counter, new_proposer) THEN
                new_counter := gone.promised_counter;
                new_proposer := gone.promised_proposer;
            END IF;
            IF (gone.accepted_counter, gone.accepted_proposer) > (new_counter, new_proposer) THEN
                new_counter := gone.accepted_counter;
                new_proposer := gone.accepted_proposer;
            END IF;
            -- The version of a tombstone must outlive the row too. Otherwise a new register with this key would repeat
            -- versions. A row that holds only a promise has no version.
            IF (gone.accepted_counter, gone.accepted_proposer) <> (0, zero) THEN
                new_version := greatest(new_version, p_versions[i]);
            END IF;
            reply := 5;
            counter := 0;
            proposer := zero;
        ELSE
            SELECT 6, r.accepted_counter, r.accepted_proposer INTO reply, counter, proposer
              FROM caspaxos.register AS r WHERE r.key = p_keys[i];
            IF NOT FOUND THEN
                reply := 5;
                counter := 0;
                proposer := zero;
            END IF;
        END IF;
        RETURN NEXT;
    END LOOP;
    PERFORM set_config('caspaxos.erasing', 'no', true);

    IF (new_counter, new_proposer) > (me.floor_counter, me.floor_proposer) OR new_version > me.version_floor THEN
        UPDATE caspaxos.identity AS i
           SET floor_counter = new_counter, floor_proposer = new_proposer, version_floor = new_version;
    END IF;
END
$$;

-- Returns a page of rows in the order of their keys, and after them one row without a key. It contains the floors: the
-- ballot in counter and proposer, and the version in promised_counter. One statement reads the epoch, the rows and the
-- floors at one moment. So a register that is missing in the page was erased at a ballot below these floors, or is made
-- later, in this epoch. A change of the configuration relies on this.
--
-- No UTF-8 text contains the byte 255, so the range ends at the prefix followed by this byte. If p_value_bytes is null,
-- only the heads of the values are returned. Otherwise the page ends after this many bytes of values. PostgreSQL knows
-- the length of a large value without reading it, so this reads no values after the last row.
CREATE FUNCTION caspaxos.scan(
    p_incarnation uuid, p_epoch bigint, p_prefix bytea, p_after bytea, p_through bytea, p_limit integer,
    p_value_bytes bigint)
RETURNS TABLE (key bytea, counter bigint, proposer uuid, value bytea, promised_counter bigint, promised_proposer uuid)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET plan_cache_mode = force_generic_plan
SET jit = off
AS $$
#variable_conflict use_column
BEGIN
    PERFORM caspaxos.admit(p_incarnation, 'none');
    RETURN QUERY
    SELECT answer.*
      FROM (SELECT page.key, page.accepted_counter, page.accepted_proposer,
                   CASE WHEN p_value_bytes IS NULL THEN substring(page.value FROM 1 FOR 48) ELSE page.value END,
                   page.promised_counter, page.promised_proposer
              FROM (SELECT r.*, sum(octet_length(r.value)) OVER (ORDER BY r.key ROWS UNBOUNDED PRECEDING)
                                - octet_length(r.value) AS bytes_before
                      FROM caspaxos.register AS r
                     WHERE r.key >= p_prefix AND r.key < p_prefix || decode('ff', 'hex')
                       AND r.key > coalesce(p_after, ''::bytea)
                       AND (p_through IS NULL OR r.key <= p_through)
                       AND EXISTS (SELECT FROM caspaxos.identity AS i
                                    WHERE i.incarnation = p_incarnation AND i.epoch = p_epoch)
                     ORDER BY r.key
                     LIMIT p_limit) AS page
             WHERE p_value_bytes IS NULL OR page.bytes_before < p_value_bytes
            UNION ALL
            SELECT NULL, i.floor_counter, i.floor_proposer, NULL, i.version_floor, i.floor_proposer
              FROM caspaxos.identity AS i
             WHERE i.incarnation = p_incarnation AND i.epoch = p_epoch) AS answer
     ORDER BY answer.key; -- Null comes last.
    IF NOT FOUND THEN
        RAISE EXCEPTION 'caspaxos: the configuration epoch is %, the scan is of %',
            (SELECT i.epoch FROM caspaxos.identity AS i), p_epoch USING ERRCODE = 'CP004';
    END IF;
END
$$;

-- Returns the timeline of the server, which each promotion changes. Aurora does not show it. There the result is the
-- negative time of the server's start, since any start may be a promotion (rule R8). Only functions of this schema may
-- call it, because it uses the search path of its caller.
CREATE FUNCTION caspaxos.timeline() RETURNS bigint
LANGUAGE plpgsql VOLATILE
AS $$
BEGIN
    PERFORM aurora_version(); -- The catalogue may hide this function.
    RETURN -(extract(epoch FROM pg_postmaster_start_time()) * 1000000)::bigint;
EXCEPTION WHEN undefined_function THEN
    -- The control file would show a new timeline only after the next checkpoint.
    RETURN ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint;
END
$$;

-- Returns the identity of this database, or no row if it has none. The column in_place says whether the database is
-- still where it was initialised. The first column must stay the first in all formats: the library also reads the
-- format version of older and newer databases, to explain why it refuses them.
CREATE FUNCTION caspaxos.describe()
RETURNS TABLE (
    format_version integer, complete boolean, cluster_id uuid, incarnation uuid, configuration text,
    floor_counter bigint, floor_proposer uuid, version_floor bigint, in_place text, rows_estimate bigint)
LANGUAGE sql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT i.format_version, i.complete, i.cluster_id, i.incarnation, i.configuration::text,
           i.floor_counter, i.floor_proposer, i.version_floor,
           -- Empty if the database is where it was initialised. Otherwise the first property that differs.
           CASE WHEN i.system_identifier <> (SELECT c.system_identifier FROM pg_control_system() AS c)
                THEN 'system_identifier'
                WHEN greatest(i.timeline, 0) <> greatest(caspaxos.timeline(), 0)
                THEN 'timeline'
                WHEN i.database_oid <> (SELECT d.oid FROM pg_database AS d WHERE d.datname = current_database())
                THEN 'database oid'
                WHEN i.identity_oid <> i.tableoid OR i.register_oid <> 'caspaxos.register'::regclass::oid
                THEN 'table oid'
                ELSE '' END,
           (SELECT greatest(c.reltuples, 0)::bigint FROM pg_class AS c WHERE c.oid = 'caspaxos.register'::regclass)
      FROM caspaxos.identity AS i
$$;
