using CasPaxos.Changes;
using CasPaxos.Proposers;

namespace CasPaxos.Registers;

/// <summary>A register with values of one type. Safe for concurrent use, and cheap to create.</summary>
/// <typeparam name="T">The type of its values.</typeparam>
/// <remarks>
/// Every method throws <see cref="RegisterUnavailableException"/> if no quorum answered and nothing was changed,
/// <see cref="RegisterOutcomeUnknownException"/> if the change may or may not be applied, and
/// <see cref="RegisterCanceledException"/> if the caller cancelled. A change of unknown outcome is first retried once
/// under the same operation id, which never applies it twice.
/// A change that the fence of the register refuses throws <see cref="RegisterFencedException"/>.
/// Each value is read back before it is sent. A write that would store an unreadable value throws instead.
/// </remarks>
public sealed class Register<T>
{
    /// <summary>No state has this ETag, because every creation has an id.</summary>
    private static readonly ETag Nameless = new(Guid.Empty, Version: 1);

    private readonly IRegisterClient _client;
    private readonly IRegisterSerializer<T> _serializer;

    internal Register(IRegisterClient client, RegisterKey key, IRegisterSerializer<T> serializer)
    {
        _client = client;
        _serializer = serializer;
        Key = key;
    }

    /// <summary>The register's key.</summary>
    public RegisterKey Key { get; }

    /// <summary>
    /// Returns the same register for writes after which it expires. Each of them begins the time anew, and a write
    /// without a time to live makes the register permanent. Reads change nothing.
    /// </summary>
    /// <param name="timeToLive">Above 0, and at most 10,000 days.</param>
    public Register<T> WithTimeToLive(TimeSpan timeToLive) => new(_client.WithTimeToLive(timeToLive), Key, _serializer);

    /// <summary>Reads the register, linearizably.</summary>
    public async Task<RegisterState<T>> ReadAsync(CancellationToken cancellationToken = default) =>
        (await ChangeAsync(new Change.Read(), cancellationToken)).Current;

    /// <summary>
    /// Reads for a caller that takes over from a dead proposer. Changes of that proposer which the answer does not show
    /// are never applied. Attempts that begin later are not stopped: a paused proposer may resume, and a live one may
    /// still serve a client that has died.
    /// </summary>
    /// <remarks>
    /// For the guarantee, see <see cref="RegisterOperations"/>, <c>GetSealedAsync</c>. Cost: one durable write at each
    /// database, and one round trip if all slots answer and agree. Otherwise it waits for
    /// <see cref="ProposerSettings.StragglerTimeout"/> and needs a second round trip.
    /// </remarks>
    public async Task<RegisterState<T>> ReadSealedAsync(CancellationToken cancellationToken = default) =>
        (await ChangeAsync(new Change.SealedRead(), cancellationToken)).Current;

    /// <summary>
    /// Returns the last state seen, which may be old; see <see cref="IRegisterClient.ReadPossiblyStaleAsync"/>.
    /// </summary>
    public async Task<RegisterState<T>> ReadPossiblyStaleAsync(CancellationToken cancellationToken = default) =>
        ToAttempted(new Change.Read(), await _client.ReadPossiblyStaleAsync(Key, cancellationToken)).Current;

    /// <summary>
    /// Reads the register, and raises its fence to the token of the client (see <c>WithToken</c>). From then on, former
    /// holders of the lock cannot change it. Costs one write.
    /// </summary>
    /// <exception cref="InvalidOperationException">The client has no token.</exception>
    public async Task<RegisterState<T>> ReadFencedAsync(CancellationToken cancellationToken = default) =>
        _client.Find<FencedRegisterClient>() is not null
            ? (await ChangeAsync(new Change.Fence(), cancellationToken)).Current
            : throw new InvalidOperationException("A fenced read needs a token. Get the register from WithToken.");

    /// <summary>Writes a value, whatever the current state is.</summary>
    /// <returns>The ETag of the written state. Others may have changed the register since.</returns>
    public async Task<ETag> WriteAsync(T value, CancellationToken cancellationToken = default) =>
        (await ChangeAsync(new Change.Put(_serializer.Serialize(value)), cancellationToken)).Current.ETag;

    /// <summary>Writes the first value. Refused if the register exists.</summary>
    public Task<WriteResult<T>> TryCreateAsync(T value, CancellationToken cancellationToken = default) =>
        ChangeAsync(new Change.Create(_serializer.Serialize(value)), cancellationToken);

    /// <summary>Writes a value if the register still has the expected ETag.</summary>
    public Task<WriteResult<T>> TryWriteAsync(T value, ETag expected, CancellationToken cancellationToken = default) =>
        ChangeAsync(new Change.CompareAndSwap(expected, _serializer.Serialize(value)), cancellationToken);

    /// <summary>
    /// Deletes the register. If <paramref name="expected"/> is given, the register must still have this ETag.
    /// </summary>
    public Task<WriteResult<T>> TryDeleteAsync(ETag? expected = null, CancellationToken cancellationToken = default) =>
        ChangeAsync(new Change.Delete(expected), cancellationToken);

    /// <summary>
    /// Reads the register, computes the next value and writes it. Repeats this until no other change comes in between.
    /// </summary>
    /// <param name="update">Computes the next value from the current state. May be called several times.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>The written value and its ETag. Others may have changed the register since.</returns>
    public async Task<RegisterState<T>> UpdateAsync(
        Func<RegisterState<T>, T> update, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(update);
        var seen = await ReadAsync(cancellationToken);
        while (true)
        {
            var writeResult = await TryWriteAsync(update(seen), seen.ETag, cancellationToken);
            if (writeResult.Applied)
            {
                return writeResult.Current;
            }

            seen = writeResult.Current;
        }
    }

    private async Task<WriteResult<T>> ChangeAsync(Change change, CancellationToken cancellationToken)
    {
        if (PayloadOf(change) is { } payload)
        {
            try
            {
                RequireReadable(payload);
            }
            catch (Exception) when (change is not Change.Put)
            {
                // A write whose condition fails stores nothing, so a program may rely on its refusal.
                var read = new Change.Read();
                var seen = await ExecuteAsync(read, cancellationToken);
                if (seen is Outcome.Applied applied && ChangeCatalog.CheckWrite(change, applied.Current) is null)
                {
                    throw;
                }

                return new(false, ToAttempted(read, seen).Current);
            }
        }

        return ToAttempted(change, await ExecuteAsync(change, cancellationToken));
    }

    private async ValueTask<Outcome> ExecuteAsync(Change change, CancellationToken cancellationToken)
    {
        var outcome = await _client.ExecuteAsync(Key, change, cancellationToken);
        return outcome is Outcome.Unknown unknown
            ? await _client.RetryAsync(Key, change, unknown, cancellationToken)
            : outcome;
    }

    /// <summary>Otherwise the write would replace a sound value, and only then fail to read its own answer.</summary>
    private void RequireReadable(ReadOnlyMemory<byte> payload)
    {
        try
        {
            _ = _serializer.Deserialize(payload);
        }
        catch (Exception failure) when (_serializer is JsonRegisterSerializer<T> && failure is not OutOfMemoryException)
        {
            throw JsonLosses.Unreadable(typeof(T), Key, failure);
        }
    }

    private WriteResult<T> ToAttempted(Change change, Outcome outcome) => outcome switch
    {
        Outcome.Applied { Recovered: true } applied when change is not Change.Fence =>
            new(true, Held(Made(change, applied.ETag)), Recovered: true),
        Outcome.Applied applied => new(true, Held(applied.Current)),
        Outcome.Refused { Reason: not RefusalReason.Fenced } refused =>
            new(false, Held(refused.Current), refused.Recovered),
        _ => throw _client.ToException(Key, outcome),
    };

    /// <summary>
    /// Returns the state that a recovered change made. The outcome shows the current state of the register instead,
    /// which others may have written. That value does not belong to the ETag of the change.
    /// </summary>
    private static Snapshot Made(Change change, ETag etag) =>
        PayloadOf(change) is { } payload ? new(etag.IsAbsent ? Nameless : etag, payload) : Snapshot.Absent;

    /// <summary>Returns the bytes that a change writes; null for a read or a deletion.</summary>
    private static ReadOnlyMemory<byte>? PayloadOf(Change change) => change switch
    {
        Change.Put put => put.Payload,
        Change.Create create => create.Payload,
        Change.CompareAndSwap swap => swap.Payload,
        _ => default(ReadOnlyMemory<byte>?), // A plain null would become empty bytes.
    };

    private RegisterState<T> Held(Snapshot snapshot) =>
        snapshot.Exists ? new(_serializer.Deserialize(snapshot.Payload), snapshot.ETag) : default;
}
