-- The role for Orleans clients. It can read the members of the cluster and its list of silos, and nothing else:
--     GRANT caspaxos_client TO <login>;
-- The init runs this script last. It leaves the role out if its login may not create one. An administrator can run the
-- script at any time, and more than once, in a database that has the tables.

-- The columns of describe() with zeros for its figures, and the accepted value of one register of the membership.
CREATE OR REPLACE FUNCTION caspaxos.read_membership(p_key bytea)
RETURNS TABLE (
    format_version integer, complete boolean, cluster_id uuid, incarnation uuid, configuration text,
    floor_counter bigint, floor_proposer uuid, version_floor bigint, in_place text, rows_estimate bigint,
    counter bigint, proposer uuid, value bytea)
LANGUAGE sql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT d.format_version, d.complete, d.cluster_id, d.incarnation, d.configuration,
           0::bigint, '00000000-0000-0000-0000-000000000000'::uuid, 0::bigint, d.in_place, 0::bigint,
           r.accepted_counter, r.accepted_proposer, r.value
      FROM caspaxos.describe() AS d
      LEFT JOIN caspaxos.register AS r ON r.key = p_key AND position('membership/'::bytea IN p_key) = 1
$$;

REVOKE ALL ON FUNCTION caspaxos.read_membership(bytea) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION caspaxos.read_membership(bytea) TO caspaxos_acceptor;

DO $$
DECLARE
    here record;
BEGIN
    SELECT d.datname, pg_catalog.pg_has_role(d.datdba, 'USAGE') AS is_ours, c.relowner::regrole AS owner INTO here
      FROM pg_catalog.pg_database AS d, pg_catalog.pg_class AS c
     WHERE d.datname = current_database() AND c.oid = 'caspaxos.register'::regclass;

    -- The function runs with the rights of its owner, and must not get those of an administrator.
    EXECUTE format('ALTER FUNCTION caspaxos.read_membership(bytea) OWNER TO %s', here.owner);

    IF NOT EXISTS (SELECT FROM pg_catalog.pg_roles WHERE rolname = 'caspaxos_client') THEN
        BEGIN
            CREATE ROLE caspaxos_client NOLOGIN;
        EXCEPTION
            WHEN duplicate_object OR unique_violation THEN
                NULL; -- The init of another database has created it at the same time.
            WHEN insufficient_privilege THEN
                RAISE WARNING 'caspaxos: login "%" may not create the role caspaxos_client', session_user;
                RETURN;
        END;
    END IF;

    GRANT USAGE ON SCHEMA caspaxos TO caspaxos_client;
    GRANT EXECUTE ON FUNCTION caspaxos.read_membership(bytea) TO caspaxos_client;
    IF here.is_ours AND NOT pg_catalog.has_database_privilege('public', here.datname, 'CONNECT') THEN
        EXECUTE format('GRANT CONNECT ON DATABASE %I TO caspaxos_client', here.datname);
    END IF;
END
$$;
