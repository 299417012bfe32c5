-- Faster functions for the usual batches: one call, which a client with little load sends, and only accepts. They
-- follow the rules of functions.sql and rely on the same conditions, with fewer statements. Each handles only the usual
-- case, and passes all other calls to the general functions.

-- Handles a batch of accepts whose keys ascend strictly. The next ballot of each call is its ballot with the counter
-- plus one, as on the one-round-trip path. The function takes the same guard and makes the same comparisons as write.
CREATE FUNCTION caspaxos.accept_many(
    p_incarnation uuid, p_epoch bigint, p_keys bytea[], p_counters bigint[], p_proposers uuid[], p_values bytea[])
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
    me record := caspaxos.admit(p_incarnation, 'shared');
    written integer;
BEGIN
    IF (p_epoch = me.epoch AND me.is_member AND 0 < ALL (p_counters) AND caspaxos.counter_limit() > ALL (p_counters))
        IS NOT TRUE
    THEN
        RETURN QUERY
        SELECT * FROM caspaxos.write(p_incarnation, p_epoch, p_keys, p_counters, p_proposers, p_values,
                                     ARRAY(SELECT unnest(p_counters) + 1), p_proposers);
        RETURN;
    END IF;

    INSERT INTO caspaxos.register AS r
        (promised_counter, accepted_counter, promised_proposer, accepted_proposer, key, value)
    SELECT q.counter + 1, q.counter, q.proposer, q.proposer, q.key, q.value
      FROM (SELECT unnest(p_keys), unnest(p_counters), unnest(p_proposers), unnest(p_values))
           AS q (key, counter, proposer, value)
     WHERE (q.counter, q.proposer) >= (me.floor_counter, me.floor_proposer)
        OR (SELECT true FROM caspaxos.register AS e WHERE e.key = q.key)
    ON CONFLICT ON CONSTRAINT register_pkey DO UPDATE SET
        promised_counter = excluded.promised_counter, promised_proposer = excluded.promised_proposer,
        accepted_counter = excluded.accepted_counter, accepted_proposer = excluded.accepted_proposer,
        value = excluded.value
     WHERE (excluded.accepted_counter, excluded.accepted_proposer) >= (r.promised_counter, r.promised_proposer)
       AND (excluded.accepted_counter, excluded.accepted_proposer) > (r.accepted_counter, r.accepted_proposer);
    GET DIAGNOSTICS written = ROW_COUNT;
    IF written = cardinality(p_keys) THEN
        reply := 10;
        RETURN NEXT;
    ELSE
        RETURN QUERY
        SELECT * FROM caspaxos.compare(ARRAY(SELECT generate_series(1, cardinality(p_keys))), p_keys, p_counters,
                                       p_proposers, p_values, me.floor_counter, me.floor_proposer);
    END IF;
END
$$;

-- Handles one accept for an existing row. This is most of the cost of a change by an idle client. The function takes
-- the same guard and makes the same comparisons as write. It calls write in all other cases, for example if there is no
-- row, or if the accept must be refused. The function write then gives the reason.
CREATE FUNCTION caspaxos.accept_one(
    p_incarnation uuid, p_epoch bigint, p_key bytea,
    p_counter bigint, p_proposer uuid, p_value bytea, p_next_counter bigint, p_next_proposer uuid,
    OUT ordinal integer, OUT reply integer, OUT counter bigint, OUT proposer uuid, OUT value bytea,
    OUT version_floor bigint)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET plan_cache_mode = force_generic_plan
SET jit = off
AS $$
#variable_conflict use_column
BEGIN
    IF current_setting('transaction_isolation') = 'read committed'
        AND current_setting('synchronous_commit') IN ('on', 'remote_apply')
        AND greatest(p_counter, p_next_counter) <= caspaxos.counter_limit()
    THEN
        PERFORM FROM caspaxos.guard FOR KEY SHARE; -- The shared guard, as in admit.
        ordinal := 1;
        reply := 2;
        version_floor := 0;
        counter := p_counter;
        proposer := p_proposer;
        IF (p_next_counter, p_next_proposer) > (p_counter, p_proposer) THEN
            counter := p_next_counter;
            proposer := p_next_proposer;
        END IF;

        -- This statement begins after we got the guard, so the identity that it reads stays valid until the commit. If
        -- another transaction is changing the row, the statement waits, and then compares with the newest version.
        UPDATE caspaxos.register AS r
           SET promised_counter = accept_one.counter, promised_proposer = accept_one.proposer,
               accepted_counter = p_counter, accepted_proposer = p_proposer, value = p_value
          FROM caspaxos.identity AS i
         WHERE r.key = p_key
           AND (p_counter, p_proposer) >= (r.promised_counter, r.promised_proposer)
           AND (p_counter, p_proposer) > (r.accepted_counter, r.accepted_proposer)
           AND i.epoch = p_epoch AND i.is_member AND i.complete AND i.incarnation = p_incarnation
           AND i.identity_oid = i.tableoid AND i.register_oid = r.tableoid AND i.opened = pg_postmaster_start_time();
        IF FOUND THEN
            RETURN;
        END IF;
    END IF;

    SELECT w.ordinal, w.reply, w.counter, w.proposer, w.value, w.version_floor
      INTO ordinal, reply, counter, proposer, value, version_floor
      FROM caspaxos.write(p_incarnation, p_epoch, ARRAY[p_key], ARRAY[p_counter], ARRAY[p_proposer], ARRAY[p_value],
                          ARRAY[p_next_counter], ARRAY[p_next_proposer]) AS w;
END
$$;

-- Handles one read of an existing row. One statement reads the epoch, the row and the version floor. The function calls
-- read in all other cases.
CREATE FUNCTION caspaxos.read_one(
    p_incarnation uuid, p_epoch bigint, p_key bytea,
    OUT ordinal integer, OUT reply integer, OUT counter bigint, OUT proposer uuid, OUT value bytea,
    OUT version_floor bigint)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_hashjoin = off
SET enable_mergejoin = off
SET plan_cache_mode = force_generic_plan
SET jit = off
AS $$
#variable_conflict use_column
DECLARE
    zero CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
BEGIN
    IF current_setting('transaction_isolation') = 'read committed'
        AND current_setting('synchronous_commit') IN ('on', 'remote_apply')
    THEN
        SELECT 1, 4, r.accepted_counter, r.accepted_proposer, r.value,
               CASE WHEN (r.accepted_counter, r.accepted_proposer) = (0, zero) THEN i.version_floor ELSE 0 END
          INTO ordinal, reply, counter, proposer, value, version_floor
          FROM caspaxos.identity AS i CROSS JOIN caspaxos.register AS r
         WHERE r.key = p_key
           AND i.epoch = p_epoch AND i.is_member AND i.complete AND i.incarnation = p_incarnation
           AND i.identity_oid = i.tableoid AND i.register_oid = r.tableoid AND i.opened = pg_postmaster_start_time();
        IF FOUND THEN
            RETURN;
        END IF;
    END IF;

    SELECT q.ordinal, q.reply, q.counter, q.proposer, q.value, q.version_floor
      INTO ordinal, reply, counter, proposer, value, version_floor
      FROM caspaxos.read(p_incarnation, p_epoch, ARRAY[p_key]) AS q;
END
$$;
