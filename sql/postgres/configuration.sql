-- How a database gets the configuration of its cluster: the epoch, the members and the quorums. No request for
-- registers changes it. The class StoreState in C# makes the decisions, and these objects only store the result.

-- All configurations that this database has adopted, for administrators. The acceptor itself uses the identity row.
CREATE TABLE caspaxos.configuration (
    epoch      bigint      NOT NULL,
    content    jsonb       NOT NULL,
    adopted_at timestamptz NOT NULL DEFAULT now(),
    adopted_by text        NOT NULL DEFAULT session_user,
    CONSTRAINT configuration_pkey PRIMARY KEY (epoch)
);

COMMENT ON TABLE caspaxos.configuration IS
    'The history of the cluster''s members, as far as this database knows it. The functions only add rows.';

-- Gives empty tables their identity, once. With this function and the next, an init needs no login of the owner after
-- an administrator has run the scripts. Of two concurrent calls, one fails at the primary key.
CREATE FUNCTION caspaxos.create_identity(
    p_format_version integer, p_complete boolean, p_cluster_id uuid, p_incarnation uuid, p_epoch bigint,
    p_is_member boolean, p_configuration jsonb) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    IF EXISTS (SELECT FROM caspaxos.register) OR EXISTS (SELECT FROM caspaxos.identity) THEN
        RAISE EXCEPTION 'caspaxos: this database has tables of an acceptor that are not empty' USING ERRCODE = 'CP007';
    END IF;
    INSERT INTO caspaxos.identity
        (format_version, complete, cluster_id, incarnation, epoch, is_member, configuration,
         system_identifier, timeline, database_oid, identity_oid, register_oid)
    SELECT p_format_version, p_complete, p_cluster_id, p_incarnation, p_epoch, p_is_member, p_configuration,
           (SELECT c.system_identifier FROM pg_control_system() AS c),
           caspaxos.timeline(),
           (SELECT d.oid FROM pg_database AS d WHERE d.datname = current_database()),
           'caspaxos.identity'::regclass, 'caspaxos.register'::regclass;
    INSERT INTO caspaxos.configuration (epoch, content)
    SELECT p_epoch, p_configuration WHERE p_configuration IS NOT NULL;
END
$$;

-- The second pass of an init. Returns true if the database has this configuration, and null otherwise.
CREATE FUNCTION caspaxos.complete_identity(p_configuration jsonb) RETURNS boolean
LANGUAGE sql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
    UPDATE caspaxos.identity AS i SET complete = true WHERE i.configuration = p_configuration RETURNING true
$$;

-- Adopts a newer configuration, and raises the floors to those that it contains. It holds the guard alone. So when it
-- returns, every write of an older epoch has either committed, or will be refused.
--
-- Returns false, and changes nothing, if the database no longer has the epoch for which the caller has decided.
CREATE FUNCTION caspaxos.adopt(
    p_incarnation uuid, p_known_epoch bigint, p_configuration jsonb, p_is_member boolean) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    me record;
    new_epoch CONSTANT bigint := p_configuration->>'epoch';
    new_counter bigint := p_configuration#>>'{floors,counter}';
    new_proposer uuid := p_configuration#>>'{floors,proposer}';
BEGIN
    SELECT * INTO me FROM caspaxos.admit(p_incarnation, 'exclusive');
    IF p_known_epoch <> me.epoch THEN
        RETURN false;
    END IF;

    IF (me.floor_counter, me.floor_proposer) > (new_counter, new_proposer) THEN
        new_counter := me.floor_counter;
        new_proposer := me.floor_proposer;
    END IF;
    UPDATE caspaxos.identity AS i
       SET epoch = new_epoch, is_member = p_is_member, configuration = p_configuration,
           floor_counter = new_counter, floor_proposer = new_proposer,
           version_floor = greatest(me.version_floor, (p_configuration#>>'{floors,version}')::bigint)
     WHERE i.epoch < new_epoch AND i.cluster_id = (p_configuration->>'cluster')::uuid;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'caspaxos: the configuration of epoch % contradicts the one of epoch % that this database has',
            new_epoch, me.epoch USING ERRCODE = 'CP006';
    END IF;
    INSERT INTO caspaxos.configuration (epoch, content) VALUES (new_epoch, p_configuration);
    RETURN true;
END
$$;
