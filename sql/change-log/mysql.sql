-- The change log of one replica on MariaDB or MySQL. An init, or 'caspaxos cluster change-log on', removes what is left
-- of an earlier log, and runs these statements. Triggers fill the log, so it has the writes of every release.
--
-- A trigger runs with the rights of its definer, and writes fail while that account or the table is missing. So the
-- command makes the locked account caspaxos_log their definer, if its own login may do that.
DELIMITER //

-- Entries -1 and 1 are no changes, and are never trimmed. The key of the first is the id from which the next trim
-- begins. The second describes the triggers. Entry 2 is the first position.
CREATE TABLE caspaxos_change (
    id           BIGINT          NOT NULL AUTO_INCREMENT PRIMARY KEY,
    register_key VARBINARY(1024) NOT NULL,
    ballot       VARBINARY(128)  NOT NULL -- The accepted ballot; empty after an erasure.
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC COMMENT 'CASPaxos change log, format 1'//

INSERT INTO caspaxos_change (id, register_key, ballot) VALUES (-1, '2', ''), (1, '', ''), (2, '', '')//

-- Bytes 29 to 52 of the column ballots are the accepted ballot, so a promise alone is not logged. About every
-- 250th entry trims the log towards a million. The divisor is prime, because a server may skip ids in even steps.
--
-- An old snapshot keeps deleted entries in the index, so a trim begins where the last one has begun. One writer trims
-- at a time, and the others pass it. Once in 100,000 entries, a writer makes sure that entry -1 is locked and not gone.
CREATE TRIGGER caspaxos_change_insert AFTER INSERT ON caspaxos_register FOR EACH ROW
IF SUBSTRING(NEW.ballots, 29, 8) <> 0x0000000000000000 THEN
    INSERT INTO caspaxos_change (register_key, ballot) VALUES (NEW.register_key, SUBSTRING(NEW.ballots, 29, 24));
    IF LAST_INSERT_ID() MOD 251 = 0 AND LAST_INSERT_ID() > 1000002 THEN
        BEGIN
            DECLARE below, oldest BIGINT DEFAULT LAST_INSERT_ID() - 1000000;
            DECLARE mark BIGINT;
            DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;
            SELECT CAST(register_key AS SIGNED) INTO mark FROM caspaxos_change WHERE id = -1 FOR UPDATE SKIP LOCKED;
            IF mark < below THEN
                SELECT id INTO oldest FROM caspaxos_change WHERE id >= mark AND id < below
                 ORDER BY id LIMIT 1 FOR UPDATE;
                DELETE FROM caspaxos_change WHERE id >= oldest AND id < below ORDER BY id LIMIT 2000;
                REPLACE INTO caspaxos_change VALUES (-1, oldest, '');
            ELSEIF mark IS NULL AND LAST_INSERT_ID() MOD 401 = 0 THEN
                INSERT IGNORE INTO caspaxos_change VALUES (-1, '2', '');
            END IF;
        END;
    END IF;
END IF//

CREATE TRIGGER caspaxos_change_update AFTER UPDATE ON caspaxos_register FOR EACH ROW
IF SUBSTRING(NEW.ballots, 29, 24) <> SUBSTRING(OLD.ballots, 29, 24) THEN
    INSERT INTO caspaxos_change (register_key, ballot) VALUES (NEW.register_key, SUBSTRING(NEW.ballots, 29, 24));
    IF LAST_INSERT_ID() MOD 251 = 0 AND LAST_INSERT_ID() > 1000002 THEN
        BEGIN
            DECLARE below, oldest BIGINT DEFAULT LAST_INSERT_ID() - 1000000;
            DECLARE mark BIGINT;
            DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;
            SELECT CAST(register_key AS SIGNED) INTO mark FROM caspaxos_change WHERE id = -1 FOR UPDATE SKIP LOCKED;
            IF mark < below THEN
                SELECT id INTO oldest FROM caspaxos_change WHERE id >= mark AND id < below
                 ORDER BY id LIMIT 1 FOR UPDATE;
                DELETE FROM caspaxos_change WHERE id >= oldest AND id < below ORDER BY id LIMIT 2000;
                REPLACE INTO caspaxos_change VALUES (-1, oldest, '');
            ELSEIF mark IS NULL AND LAST_INSERT_ID() MOD 401 = 0 THEN
                INSERT IGNORE INTO caspaxos_change VALUES (-1, '2', '');
            END IF;
        END;
    END IF;
END IF//

CREATE TRIGGER caspaxos_change_delete AFTER DELETE ON caspaxos_register FOR EACH ROW
INSERT INTO caspaxos_change (register_key, ballot) VALUES (OLD.register_key, '')//

-- A silo's login may not see triggers. So a reader empties entry 1, and this trigger fills it again: with the format,
-- the times at which all four were created, and their definer. Usually the row stays as it was, so nothing is written.
CREATE TRIGGER caspaxos_change_check BEFORE UPDATE ON caspaxos_change FOR EACH ROW
SET NEW.ballot = (
    SELECT IF(COUNT(*) = 4,
              CONCAT('1 ', GROUP_CONCAT(UNIX_TIMESTAMP(created) ORDER BY trigger_name),
                     IF(CURRENT_USER() = 'caspaxos_log@%', ' account', ' login')),
              '')
      FROM information_schema.triggers
     WHERE event_object_schema = DATABASE() AND event_object_table IN ('caspaxos_register', 'caspaxos_change')
       AND trigger_name IN (
           'caspaxos_change_insert', 'caspaxos_change_update', 'caspaxos_change_delete', 'caspaxos_change_check'))//

-- Readers roll their update back, so this one stores the description.
UPDATE caspaxos_change SET ballot = '' WHERE id = 1//
