-- The view for Orleans clients, on MariaDB or MySQL. It shows the members of the cluster and its list of silos, and
-- nothing else. An administrator runs this script once in each database, after the initialisation, and then:
--     GRANT SELECT ON <database>.caspaxos_membership TO <login or role>;
-- The view reads with the rights of the login that has created it, so keep that login.

-- The limit keeps the server from moving a reader's condition into the view, where it would see other registers.
CREATE OR REPLACE ALGORITHM = TEMPTABLE SQL SECURITY DEFINER VIEW caspaxos_membership AS
SELECT h.generation, h.mark, h.state, r.register_key, r.stamp, r.ballots, r.record
  FROM caspaxos_head h JOIN caspaxos_register r
 WHERE h.id = 1
   AND (r.register_key = '' OR (r.register_key LIKE 'membership/%' AND r.register_key NOT LIKE 'membership/%/%/%'))
 LIMIT 1000000;
