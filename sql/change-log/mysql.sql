-- The change log of one replica on MariaDB or MySQL. 'caspaxos cluster change-log on' removes what is left of an
-- earlier log, and runs these statements. Triggers fill the log, so it has the writes of every release.
--
-- The triggers run with the rights of the login that creates them. Writes fail while that login or the table is
-- missing, so turn the log off before you drop either.
DELIMITER //

-- Entry 1 is no change, and is never trimmed. It describes the triggers. Entry 2 is the first position.
CREATE TABLE caspaxos_change (
    id           BIGINT          NOT NULL AUTO_INCREMENT PRIMARY KEY,
    register_key VARBINARY(1024) NOT NULL,
    ballot       VARBINARY(128)  NOT NULL -- The accepted ballot; empty after an erasure.
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC COMMENT 'CASPaxos change log, format 1'//

INSERT INTO caspaxos_change (id, register_key, ballot) VALUES (1, '', ''), (2, '', '')//

-- Bytes 29 to 52 of the column ballots are the accepted ballot, so a promise alone is not logged. About every
-- thousandth entry trims the log to a million. The divisor is prime, because a server may skip ids in even steps.
CREATE TRIGGER caspaxos_change_insert AFTER INSERT ON caspaxos_register FOR EACH ROW
IF SUBSTRING(NEW.ballots, 29, 8) <> 0x0000000000000000 THEN
    INSERT INTO caspaxos_change (register_key, ballot) VALUES (NEW.register_key, SUBSTRING(NEW.ballots, 29, 24));
    IF LAST_INSERT_ID() MOD 1009 = 0 THEN
        BEGIN
            DECLARE oldest BIGINT DEFAULT CAST(LAST_INSERT_ID() AS SIGNED) - 1000000;
            DELETE FROM caspaxos_change WHERE id > 1 AND id < oldest ORDER BY id LIMIT 10000;
        END;
    END IF;
END IF//

CREATE TRIGGER caspaxos_change_update AFTER UPDATE ON caspaxos_register FOR EACH ROW
IF SUBSTRING(NEW.ballots, 29, 24) <> SUBSTRING(OLD.ballots, 29, 24) THEN
    INSERT INTO caspaxos_change (register_key, ballot) VALUES (NEW.register_key, SUBSTRING(NEW.ballots, 29, 24));
    IF LAST_INSERT_ID() MOD 1009 = 0 THEN
        BEGIN
            DECLARE oldest BIGINT DEFAULT CAST(LAST_INSERT_ID() AS SIGNED) - 1000000;
            DELETE FROM caspaxos_change WHERE id > 1 AND id < oldest ORDER BY id LIMIT 10000;
        END;
    END IF;
END IF//

CREATE TRIGGER caspaxos_change_delete AFTER DELETE ON caspaxos_register FOR EACH ROW
INSERT INTO caspaxos_change (register_key, ballot) VALUES (OLD.register_key, '')//

-- A silo's login may not see triggers. So a reader empties entry 1, and this trigger fills it again: with the format,
-- and the times at which all four were created. Usually the row stays as it was, and nothing is written.
CREATE TRIGGER caspaxos_change_check BEFORE UPDATE ON caspaxos_change FOR EACH ROW
SET NEW.ballot = (
    SELECT IF(COUNT(*) = 4, CONCAT('1 ', GROUP_CONCAT(UNIX_TIMESTAMP(created) ORDER BY trigger_name)), '')
      FROM information_schema.triggers
     WHERE event_object_schema = DATABASE() AND event_object_table IN ('caspaxos_register', 'caspaxos_change')
       AND trigger_name IN (
           'caspaxos_change_insert', 'caspaxos_change_update', 'caspaxos_change_delete', 'caspaxos_change_check'))//

-- Readers roll their update back, so this one stores the description.
UPDATE caspaxos_change SET ballot = '' WHERE id = 1//
