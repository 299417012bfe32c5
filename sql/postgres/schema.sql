-- The tables of one acceptor. One database is one slot of one cluster. Each register is a row. The init runs this
-- script in one transaction with functions.sql, single.sql, configuration.sql, probe.sql, role.sql, openings.sql,
-- rejoin.sql and client.sql, and adds the identity row. It fails if the schema exists, because no acceptor may be
-- initialised twice.

CREATE SCHEMA caspaxos;

COMMENT ON SCHEMA caspaxos IS
    'A CASPaxos acceptor. Never restore it from a backup, which lacks its latest promises. See the identity table.';

-- One row for each register. Only the functions write rows, and they always write a whole row (rule 4).
CREATE TABLE caspaxos.register (
    promised_counter  bigint NOT NULL,
    accepted_counter  bigint NOT NULL,
    promised_proposer uuid   NOT NULL,
    accepted_proposer uuid   NOT NULL,
    key               bytea  NOT NULL, -- UTF-8. The type text would use a collation, and does not allow U+0000.
    value             bytea  NOT NULL, -- Opaque. Empty if the row holds only a promise.
    CONSTRAINT register_pkey PRIMARY KEY (key)
)
WITH (
    -- Leaves space on each page for the next version of a row. An update within the page changes no index (HOT).
    fillfactor = 70,
    -- Moves values that are larger than this space to the TOAST table, so that the row stays small and on its page.
    toast_tuple_target = 2304,
    -- Every accept leaves a dead row, and dead parts of a large value. Vacuum starts early and hardly pauses, so that
    -- each run has little to do.
    autovacuum_vacuum_scale_factor = 0.02,
    autovacuum_vacuum_threshold = 2000,
    autovacuum_vacuum_insert_scale_factor = 0.1,
    autovacuum_analyze_scale_factor = 0.2,
    autovacuum_vacuum_cost_delay = 1,
    toast.autovacuum_vacuum_scale_factor = 0.02,
    toast.autovacuum_vacuum_threshold = 2000,
    toast.autovacuum_vacuum_insert_scale_factor = 0.1,
    toast.autovacuum_vacuum_cost_delay = 0
);

COMMENT ON TABLE caspaxos.register IS
    'Promised ballot, accepted ballot and accepted value of each register. A ballot of zeros means none.';

-- The identity of this database, in one row. The functions refuse all calls if the row is missing or does not match.
CREATE TABLE caspaxos.identity (
    singleton           boolean     NOT NULL DEFAULT true,
    format_version      integer     NOT NULL,
    complete            boolean     NOT NULL, -- False until all slots have their identity. No slot serves before.
    cluster_id          uuid        NOT NULL,
    incarnation         uuid        NOT NULL,
    -- The epoch of the configuration below; 0 if there is none. This database refuses requests of other epochs.
    epoch               bigint      NOT NULL,
    -- False if the configuration does not list this database. Then it serves nothing.
    is_member           boolean     NOT NULL,
    -- The floor: the greatest promised or accepted ballot that was erased. A missing row counts as a promise of it.
    floor_counter       bigint      NOT NULL DEFAULT 0,
    floor_proposer      uuid        NOT NULL DEFAULT '00000000-0000-0000-0000-000000000000',
    -- The greatest version of an erased tombstone. A register that has accepted nothing is absent at this version.
    version_floor       bigint      NOT NULL DEFAULT 0,
    -- The server, database and tables in which the row was written. If they differ now, the database is a copy or was
    -- restored, and may have lost promises.
    system_identifier   bigint      NOT NULL,
    timeline            bigint      NOT NULL,
    database_oid        oid         NOT NULL,
    identity_oid        oid         NOT NULL,
    register_oid        oid         NOT NULL,
    -- The latest start of the server that was allowed to serve; see openings.sql. Null if there was none.
    opened              timestamptz,
    -- Why this database must never serve again: it was restored to an earlier state. Null if it was not.
    put_back            text,
    initialized_at      timestamptz NOT NULL DEFAULT now(),
    -- The newest configuration of the cluster that this database has adopted, as ConfigurationCodec in C# writes it;
    -- see configuration.sql. Null for a new database that is to join a cluster.
    configuration       jsonb,
    CONSTRAINT identity_pkey PRIMARY KEY (singleton),
    CONSTRAINT identity_is_one_row CHECK (singleton),
    CONSTRAINT identity_has_one_epoch CHECK (epoch = coalesce((configuration->>'epoch')::bigint, 0))
);

COMMENT ON TABLE caspaxos.identity IS
    'Cluster and incarnation of this database, and the newest configuration of the cluster that it has adopted.';

-- An empty table. Its lock is the guard between writers and erasures; see functions.sql. An advisory lock would not do:
-- any login could take it, and stop all writes.
CREATE TABLE caspaxos.guard ();

-- Prevents an administrator from emptying the table by hand. The acceptor would lose its promises, but keep its
-- identity and continue to serve. To remove an acceptor, drop the whole schema, which contains the identity too.
CREATE FUNCTION caspaxos.refuse_to_forget() RETURNS trigger
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    IF TG_OP = 'DELETE' AND current_setting('caspaxos.erasing', true) = 'yes' THEN
        RETURN NULL;
    END IF;
    RAISE EXCEPTION 'caspaxos: % on %.% would make this acceptor forget promises', TG_OP, TG_TABLE_SCHEMA, TG_TABLE_NAME
        USING ERRCODE = 'CP003', HINT = 'To give the acceptor up, DROP SCHEMA caspaxos CASCADE.';
END
$$;

CREATE TRIGGER refuse_to_forget BEFORE DELETE OR TRUNCATE ON caspaxos.register
    FOR EACH STATEMENT EXECUTE FUNCTION caspaxos.refuse_to_forget();
