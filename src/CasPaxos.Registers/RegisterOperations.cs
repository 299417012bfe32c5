using System.Runtime.CompilerServices;
using CasPaxos.Changes;
using CasPaxos.Proposers;

namespace CasPaxos.Registers;

/// <summary>
/// A method for each kind of operation. Each one calls <see cref="IRegisterClient.ExecuteAsync"/> once.
/// </summary>
public static class RegisterOperations
{
    /// <param name="client">The client that executes the operations.</param>
    extension(IRegisterClient client)
    {
        /// <summary>
        /// Reads a register, linearizably. The outcome is applied, whether or not the register exists.
        /// </summary>
        public Task<Outcome> GetAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
            client.ExecuteAsync(key, new Change.Read(), cancellationToken);

        /// <summary>
        /// Reads a register for a caller that takes over from a dead proposer. Changes of that proposer which the
        /// answer does not show are never applied.
        /// </summary>
        /// <remarks>
        /// Guarantee (rule 20): an attempt that a prepare quorum had promised before the read began does not take
        /// effect afterwards, unless the answer contains it. <see cref="GetAsync"/> does not guarantee this. If a
        /// change reached a minority before its proposer died, it may still be adopted later.
        /// A proposer that is only paused may begin a new attempt when it resumes, even with an ETag that is still
        /// valid. A live silo may do the same for a client that has died, until the operation times out. To exclude
        /// these attempts too, write to the register: a new version invalidates all earlier ETags.
        /// Cost: one durable write at each database, and one round trip if all slots answer and agree. Otherwise it
        /// waits for <see cref="ProposerSettings.StragglerTimeout"/> and needs a second round trip.
        /// </remarks>
        public Task<Outcome> GetSealedAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
            client.ExecuteAsync(key, new Change.SealedRead(), cancellationToken);

        /// <summary>Writes a value, whatever the current state is.</summary>
        public Task<Outcome> PutAsync(
            RegisterKey key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
            client.ExecuteAsync(key, new Change.Put(value), cancellationToken);

        /// <summary>
        /// Writes the first value. Refused with <see cref="RefusalReason.Exists"/> if the register exists.
        /// </summary>
        public Task<Outcome> CreateAsync(
            RegisterKey key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
            client.ExecuteAsync(key, new Change.Create(value), cancellationToken);

        /// <summary>
        /// Writes a value if the register still has the expected ETag. Otherwise it is refused with the current state.
        /// </summary>
        public Task<Outcome> CompareAndSwapAsync(
            RegisterKey key,
            ETag expected,
            ReadOnlyMemory<byte> value,
            CancellationToken cancellationToken = default) =>
            client.ExecuteAsync(key, new Change.CompareAndSwap(expected, value), cancellationToken);

        /// <summary>
        /// Deletes a register. If <paramref name="expected"/> is given, the register must still have this ETag.
        /// </summary>
        public Task<Outcome> DeleteAsync(
            RegisterKey key, ETag? expected = null, CancellationToken cancellationToken = default) =>
            client.ExecuteAsync(key, new Change.Delete(expected), cancellationToken);

        /// <summary>Adds to a number in decimal digits. An absent register counts as 0.</summary>
        public Task<Outcome> IncrementAsync(
            RegisterKey key, long by = 1, CancellationToken cancellationToken = default) =>
            client.ExecuteAsync(key, new Change.Increment(by), cancellationToken);

        /// <summary>Appends bytes to the value. An absent register counts as empty.</summary>
        public Task<Outcome> AppendAsync(
            RegisterKey key, ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken = default) =>
            client.ExecuteAsync(key, new Change.Append(bytes), cancellationToken);

        /// <summary>
        /// Returns a client whose changes carry a fencing token. A register that it has changed refuses changes with a
        /// smaller token, with that of another lock, or with none (rule 26).
        /// </summary>
        public IRegisterClient WithToken(FencingToken token) =>
            new FencedRegisterClient(client, token ?? throw new ArgumentNullException(nameof(token)));

        /// <summary>Returns a client whose writes carry an <see cref="Operation.TimeToLive"/>.</summary>
        public IRegisterClient WithTimeToLive(TimeSpan timeToLive) => new ExpiringRegisterClient(client, timeToLive);

        /// <summary>
        /// Deletes the registers whose keys begin with a prefix, one by one. It is not atomic, and can be repeated.
        /// Check <see cref="PrefixDeletion.IsComplete"/>: a register stays if its fence refuses the client.
        /// </summary>
        /// <param name="prefix">It must not be empty, and must cover no reserved keys, locks or sessions.</param>
        /// <param name="dryRun">True to only count the registers. Fences and rights are then not checked.</param>
        /// <param name="cancellationToken">Stops the deletion. What is deleted stays so.</param>
        /// <exception cref="ArgumentException">The prefix is refused. Nothing is sent.</exception>
        public Task<PrefixDeletion> DeleteByPrefixAsync(
            string prefix, bool dryRun = false, CancellationToken cancellationToken = default) =>
            PrefixDeletion.RunAsync(client, prefix, dryRun, deleted: null, cancellationToken);

        /// <summary>Applies any change under a new operation id.</summary>
        public Task<Outcome> ExecuteAsync(
            RegisterKey key, Change change, CancellationToken cancellationToken = default) =>
            client.ExecuteAsync(
                key, RegisterClient.NewOperation(change), null, cancellationToken);

        /// <summary>
        /// Retries an operation of unknown outcome. If it was already applied, the outcome is applied and
        /// <see cref="Outcome.Applied.Recovered"/>. It is never applied twice.
        /// </summary>
        /// <param name="key">The register.</param>
        /// <param name="change">The same change as before.</param>
        /// <param name="unknown">The unknown outcome.</param>
        /// <param name="cancellationToken">Stops waiting.</param>
        public Task<Outcome> RetryAsync(
            RegisterKey key, Change change, Outcome.Unknown unknown, CancellationToken cancellationToken = default)
        {
            ArgumentNullException.ThrowIfNull(unknown);
            var retry = new Operation(unknown.Id, change, unknown.RetryPosition) { TimeToLive = unknown.TimeToLive };
            return client.ExecuteAsync(key, retry, null, cancellationToken);
        }

        /// <summary>Returns a register with values of one type.</summary>
        /// <param name="key">The register.</param>
        /// <param name="serializer">Converts values to bytes; null for JSON.</param>
        public Register<T> Register<T>(RegisterKey key, IRegisterSerializer<T>? serializer = null)
        {
            _ = key.Text;
            return new Register<T>(client, key, serializer ?? new JsonRegisterSerializer<T>());
        }

        /// <summary>Lists a page of the registers whose keys begin with a prefix, without their values.</summary>
        /// <param name="prefix">Empty for all.</param>
        /// <param name="after">
        /// The <see cref="RegisterPage.Next"/> of the previous page; null for the first page.
        /// </param>
        /// <param name="limit">See <see cref="ListQuery.Limit"/>.</param>
        /// <param name="cancellationToken">Stops waiting.</param>
        public Task<RegisterPage> ListAsync(
            string prefix,
            RegisterKey? after = null,
            int limit = ListQuery.LimitDefault,
            CancellationToken cancellationToken = default) =>
            client.ListAsync(new ListQuery(prefix) { After = after, Limit = limit }, cancellationToken);

        /// <summary>
        /// Lists all registers whose keys begin with a prefix, page by page; see
        /// <see cref="IRegisterClient.ListAsync(ListQuery, CancellationToken)"/>.
        /// </summary>
        /// <exception cref="InvalidDataException">
        /// A register cannot be read. The registers before it were returned.
        /// </exception>
        public IAsyncEnumerable<ListedRegister> ListAllAsync(
            string prefix, CancellationToken cancellationToken = default) =>
            client.ListAllAsync(new ListQuery(prefix), cancellationToken);

        /// <summary>Lists all registers of a query, page by page, after <see cref="ListQuery.After"/>.</summary>
        /// <exception cref="InvalidDataException">
        /// A register cannot be read. The registers before it were returned.
        /// </exception>
        public IAsyncEnumerable<ListedRegister> ListAllAsync(
            ListQuery query, CancellationToken cancellationToken = default) =>
            client.ListReadableAsync(query, Refuse, cancellationToken);

        /// <summary>
        /// Lists all readable registers of a query, page by page, after <see cref="ListQuery.After"/>.
        /// </summary>
        /// <param name="query">Which registers to list, and what to return of them.</param>
        /// <param name="skipped">Called for each register that cannot be read.</param>
        /// <param name="cancellationToken">Stops waiting.</param>
        public IAsyncEnumerable<ListedRegister> ListReadableAsync(
            ListQuery query, Action<UnreadableRegister> skipped, CancellationToken cancellationToken = default) =>
            ListAllOfAsync(client, query, skipped, cancellationToken);
    }

    private static void Refuse(UnreadableRegister register) =>
        throw new InvalidDataException($"Register '{register.Key}' cannot be read: {register.Problem}");

    private static async IAsyncEnumerable<ListedRegister> ListAllOfAsync(
        IRegisterClient client,
        ListQuery query,
        Action<UnreadableRegister> skipped,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(query);
        ArgumentNullException.ThrowIfNull(skipped);
        var after = query.After;
        do
        {
            var page = await client.ListAsync(query with { After = after }, cancellationToken);
            foreach (var register in page.Registers)
            {
                yield return register;
            }

            foreach (var unreadable in page.Unreadable)
            {
                skipped(unreadable);
            }

            after = page.Next;
        }
        while (after is not null);
    }
}
