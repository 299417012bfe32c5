-- The queue of Microsoft.Orleans.Streaming.AdoNet (invariant Npgsql), for the control of the campaign. The provider
-- requires the names of the columns, parameters and queries. It has no table of dead letters: an event that is given
-- up is deleted, because the campaign counts it as lost either way.

CREATE TABLE queuedevent
(
    serviceid  text      NOT NULL,
    providerid text      NOT NULL,
    queueid    text      NOT NULL,
    messageid  bigint    GENERATED ALWAYS AS IDENTITY,
    dequeued   integer   NOT NULL DEFAULT 0,
    visibleon  timestamp NOT NULL DEFAULT localtimestamp,
    expireson  timestamp NOT NULL,
    createdon  timestamp NOT NULL DEFAULT localtimestamp,
    modifiedon timestamp NOT NULL DEFAULT localtimestamp,
    payload    bytea     NOT NULL,
    PRIMARY KEY (queueid, messageid)
);

INSERT INTO orleansquery (querykey, querytext) VALUES
('QueueStreamMessageKey', $query$
    INSERT INTO queuedevent (serviceid, providerid, queueid, expireson, payload)
    VALUES (@ServiceId, @ProviderId, @QueueId, localtimestamp + make_interval(secs => @ExpiryTimeout), @Payload)
    RETURNING serviceid, providerid, queueid, messageid
$query$),
('GetStreamMessagesKey', $query$
    UPDATE queuedevent
    SET dequeued = dequeued + 1, visibleon = localtimestamp + make_interval(secs => @VisibilityTimeout)
    WHERE queueid = @QueueId AND messageid = ANY (ARRAY
    (
        SELECT messageid FROM queuedevent
        WHERE queueid = @QueueId AND dequeued < @MaxAttempts
            AND visibleon <= localtimestamp AND expireson > localtimestamp
        ORDER BY messageid LIMIT @MaxCount FOR UPDATE SKIP LOCKED
    ))
    RETURNING *
$query$),
-- An item is "id:attempt". A negative attempt hands the event back.
('ConfirmStreamMessagesKey', $query$
    WITH item AS
    (
        SELECT split_part(one, ':', 1)::bigint AS id, split_part(one, ':', 2)::integer AS attempt
        FROM string_to_table(@Items, '|') AS one
    ),
    returned AS
    (
        UPDATE queuedevent SET visibleon = localtimestamp FROM item
        WHERE queueid = @QueueId AND messageid = id AND dequeued = -attempt
        RETURNING serviceid, providerid, queueid, messageid
    ),
    confirmed AS
    (
        DELETE FROM queuedevent USING item WHERE queueid = @QueueId AND messageid = id AND dequeued = attempt
        RETURNING serviceid, providerid, queueid, messageid
    )
    TABLE returned UNION ALL TABLE confirmed
$query$),
('FailStreamMessageKey', $query$
    UPDATE queuedevent SET visibleon = localtimestamp WHERE queueid = @QueueId AND messageid = @MessageId
$query$),
('EvictStreamMessagesKey', $query$
    DELETE FROM queuedevent WHERE queueid = @QueueId AND expireson <= localtimestamp
$query$),
('EvictStreamDeadLettersKey', $query$
    DELETE FROM queuedevent WHERE queueid = @QueueId AND dequeued >= 5 AND visibleon <= localtimestamp
$query$);
