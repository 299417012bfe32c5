-- The last step of caspaxos migrate, in one transaction: the database may serve, and the old tables are removed.

DROP FUNCTION caspaxos.describe();
ALTER FUNCTION caspaxos.describe_migrated() RENAME TO describe;

DROP TABLE caspaxos_format_1.register, caspaxos_format_1.identity;
DROP FUNCTION caspaxos_format_1.refuse_to_forget;

DO $$
BEGIN
    DROP SCHEMA caspaxos_format_1;
EXCEPTION
    WHEN dependent_objects_still_exist THEN
        NULL; -- An administrator has put objects of their own there.
END
$$;
