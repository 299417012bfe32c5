namespace CasPaxos.Orleans.Streaming;

/// <summary>An entry that is to become a dead letter, with the cursor that waits for this.</summary>
internal sealed record Burial(
    long Index,
    long Number,
    byte[] Record,
    (GrainId Consumer, Exception Error)? Failure,
    StreamId Stream,
    StreamCursor? Cursor);
