using CasPaxos.Copies;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Copies;

/// <summary>An acceptor whose store has a journal of its changes.</summary>
internal interface IJournalSource
{
    IJournaledStore Journal { get; }

    /// <summary>Returns the store of an acceptor; null if it has no journal, or is reached through grains.</summary>
    static IJournaledStore? Of(IAcceptor? acceptor) => From(acceptor)?.Journal;

    /// <summary>Returns the node behind an acceptor; null for any other kind.</summary>
    static IJournalSource? From(IAcceptor? acceptor) =>
        ((acceptor as IntroducingAcceptor)?.Inner ?? acceptor) as IJournalSource;

    /// <summary>Returns the state of the store, with the figures of its disk.</summary>
    Task<SlotStatus> StatusAsync(CancellationToken cancellationToken);
}

/// <summary>The journal of a node, or the change log of a database.</summary>
internal interface IJournal
{
    /// <summary>Returns the next changes after a position; for null, only the present position.</summary>
    /// <exception cref="AcceptorUnavailableException">The store does not answer, or has another epoch.</exception>
    Task<JournalPage> ReadChangesAsync(long epoch, long? position, CancellationToken cancellationToken);
}

/// <summary>
/// A store that can say which rows it has changed (rule 43), and takes installs (rule 44). Each method throws
/// <see cref="AcceptorUnavailableException"/> if the store does not answer, or has another epoch. Safe for concurrent
/// use.
/// </summary>
internal interface IJournaledStore : IJournal
{
    /// <summary>
    /// Returns the rows of the first keys, in their order: at least one, and about
    /// <see cref="ScanRequest.ValueBytesMax"/> at most. A key without a row has the ballot zero.
    /// </summary>
    /// <param name="epoch">The configuration epoch of the caller.</param>
    /// <param name="keys">1 to <see cref="JournalPage.KeysMax"/> keys.</param>
    /// <param name="withValues">False to get only the heads of the values.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    Task<IReadOnlyList<CopiedRow>> ReadRowsAsync(
        long epoch, IReadOnlyList<RegisterKey> keys, bool withValues, CancellationToken cancellationToken);

    /// <summary>Checks the rows of a page, and returns their digest.</summary>
    Task<PageDigest> DigestAsync(ScanRequest request, CancellationToken cancellationToken);

    /// <summary>Estimates how many rows follow, as far as <see cref="RowCount.Pages"/> such pages reach.</summary>
    Task<RowCount> CountAsync(ScanRequest request, CancellationToken cancellationToken);

    /// <inheritdoc cref="Installs.Begin"/>
    Task<InstallTicket> BeginInstallAsync(CancellationToken cancellationToken);

    /// <summary>Stores the rows that <see cref="Installs"/> admits.</summary>
    /// <returns>How many they were.</returns>
    Task<int> InstallAsync(
        long epoch, InstallTicket ticket, IReadOnlyList<CopiedRow> rows, CancellationToken cancellationToken);

    /// <summary>
    /// Records that the store has passed the journal of a peer up to a position (rules 45 and M20).
    /// </summary>
    Task WritePositionAsync(Guid peer, long position, CancellationToken cancellationToken);

    /// <summary>
    /// Makes the store overwrite what is left of the rows that it has replaced or deleted so far. It answers at once.
    /// Repeat the call with each answer until it is done; the first call has null.
    /// </summary>
    Task<PurgeState> PurgeAsync(PurgeState? earlier, CancellationToken cancellationToken);
}

/// <summary>About how many rows a store has in a range of keys.</summary>
/// <param name="Count">The number.</param>
/// <param name="Next">The last key of the range; null if no rows follow it.</param>
internal readonly record struct RowCount(int Count, RegisterKey? Next)
{
    /// <summary>One request counts so many pages, because keys alone are much cheaper than checked rows.</summary>
    public const int Pages = 50;
}

/// <summary>How far a store has come with a purge.</summary>
/// <param name="Opening">The opening of the store. After a restart, the purge begins again.</param>
/// <param name="Pass">The number of the pass over the files for which the caller waits.</param>
/// <param name="IsDone">True if this pass, or a later one, has ended.</param>
/// <param name="Progress">What the store does, to follow its name in a sentence.</param>
/// <param name="SetAside">If it is done: the folders of the node's former stores, which a purge leaves alone.</param>
/// <param name="Damage">If it is done: why damage has ended the pass early; null if the pass is complete.</param>
internal sealed record PurgeState(
    Guid Opening, long Pass, bool IsDone, string Progress, IReadOnlyList<string> SetAside, string? Damage = null);

/// <summary>The store of this process, which remembers how far it has followed its peers.</summary>
internal interface IFollowingStore : IJournaledStore
{
    /// <summary>Lists the rows of the store.</summary>
    Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken);

    /// <summary>Leaves out the rows that the store remembers to have committed. It reads no disk (rule D6).</summary>
    Task<List<CopiedRow>> ExceptCommittedAsync(long epoch, List<CopiedRow> rows, CancellationToken cancellationToken);

    /// <summary>Returns the stored position in the journal of a peer; null if there is none.</summary>
    Task<long?> ReadPositionAsync(Guid peer, CancellationToken cancellationToken);
}

/// <summary>A part of a store's journal.</summary>
/// <param name="Changes">
/// Each changed key with the ballot that it got, or zero if its row was erased. Null if the journal does not reach back
/// to the position.
/// </param>
/// <param name="Next">The position after these changes. Without changes, the present position.</param>
/// <param name="Left">About how many changes follow; 0 only if this page ends at the present position.</param>
internal sealed record JournalPage(IReadOnlyList<CopiedRow>? Changes, long Next, long Left = 0)
{
    /// <summary>The most keys in a request for rows.</summary>
    public const int KeysMax = 1000;

    /// <summary>The answer of a database whose change log is off.</summary>
    public static JournalPage None { get; } = new(Changes: null, Next: 0) { HasJournal = false };

    /// <summary>False if the store knows no position at present, so that it can only be compared.</summary>
    public bool HasJournal { get; private init; } = true;
}
