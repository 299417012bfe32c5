-- The role for Orleans clients, on SQL Server. The project has never run this script on a server. The role can read the
-- members of the cluster and its list of silos, and nothing else. An administrator runs this script once in each
-- database, after the initialisation, and then:
--     ALTER ROLE caspaxos_client ADD MEMBER <user>;

-- The range has the keys that begin with 'membership/', with each byte one higher. TOP keeps the server from moving a
-- reader's condition into the view, where it would see other registers.
EXEC ('CREATE OR ALTER VIEW caspaxos_membership AS
SELECT TOP (1000000) h.generation, h.mark, h.state, r.register_key, r.stamp, r.ballots, r.record
  FROM caspaxos_head h CROSS JOIN caspaxos_register r
 WHERE h.id = 1
   AND (r.register_key = 0x
        OR (r.register_key >= 0x6E666E63667374696A7130 AND r.register_key < 0x6E666E63667374696A7131))');

IF DATABASE_PRINCIPAL_ID('caspaxos_client') IS NULL
CREATE ROLE caspaxos_client;

GRANT SELECT ON caspaxos_membership TO caspaxos_client;
