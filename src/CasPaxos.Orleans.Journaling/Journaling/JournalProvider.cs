using System.Runtime.CompilerServices;
using System.Text;
using CasPaxos.Logs;
using CasPaxos.Registers;
using Microsoft.Extensions.Logging;
using Orleans.Journaling;

namespace CasPaxos.Orleans.Journaling;

/// <summary>Keeps each journal in the log whose name is a prefix and the journal's id.</summary>
internal sealed class JournalProvider(
    string prefix,
    string format,
    CasPaxosJournalOptions options,
    IRegisterClient registers,
    ILocalSiloDetails silo,
    ILogger logger) : IJournalStorageProvider, IJournalStorageCatalog, IDisposable
{
    /// <summary>Logs are listed in the order of the beginning of their names, which is longer than this.</summary>
    private const int OrderedCharsMax = 512;

    private readonly ProviderLogs _logs = new(registers, logger, options);
    private readonly JournalCalls _calls = new(logger);
    private readonly JournalOwners _owners = new();

    public IJournalStorage CreateStorage(JournalId journalId) => Open(journalId);

    public JournalStorage Open(JournalId journalId) => journalId.IsDefault
        ? throw new ArgumentException("A journal needs an id.", nameof(journalId))
        : new JournalStorage(
            _logs.Client.GetLog(prefix + journalId.Value),
            new(() => _owners.Of(journalId.Value)),
            format,
            options.CompactionBytes,
            _calls);

    public IAsyncEnumerable<JournalCatalogEntry> ListAsync(
        JournalCatalogListOptions? query = null, CancellationToken cancellationToken = default) =>
        ListAsync(query, onDamaged: null, cancellationToken);

    /// <summary>With an action, a damaged log is passed to it, and the listing goes on.</summary>
    public async IAsyncEnumerable<JournalCatalogEntry> ListAsync(
        JournalCatalogListOptions? query,
        Action<LogDamagedException>? onDamaged,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var (min, max) = (NameOf(query?.MinId), NameOf(query?.MaxId));
        var withMetadata = query?.IncludeMetadata == true;
        var after = IsOrdered(min) ? min![..^1] : null;
        await using var logs = _logs.Client
            .ListAsync(NameOf(query?.Prefix) ?? prefix, after, onDamaged, cancellationToken)
            .GetAsyncEnumerator(cancellationToken);
        while (await JournalCalls.OnceAsync(() => logs.MoveNextAsync().AsTask()))
        {
            var log = logs.Current;
            var isAbove = max is not null && string.CompareOrdinal(log.Name, max) > 0;
            if (isAbove && IsOrdered(max))
            {
                yield break; // Job shards are named by their time, and most lie in the future.
            }

            if (!isAbove && string.CompareOrdinal(log.Name, min) >= 0 && !IsBeingCreatedHere(log))
            {
                var id = new JournalId(log.Name[prefix.Length..]);
                yield return new(id, withMetadata ? JournalProperties.Of(log) : null);
            }
        }
    }

    public void Dispose() => _logs.Dispose();

    /// <summary>Orleans compares ids in UTF-16, and logs are listed by UTF-8. With ASCII, the two agree.</summary>
    private static bool IsOrdered(string? bound) => bound is { Length: <= OrderedCharsMax } && Ascii.IsValid(bound);

    /// <summary>
    /// True for a shard of jobs that this silo has created, until it has its first job. If Orleans' scan found it now,
    /// the silo could open it twice, run the empty copy, and schedule into the other: no job would run.
    /// </summary>
    private bool IsBeingCreatedHere(LogState log) => log.Version == 0
        && log.Metadata.GetValueOrDefault(OrleansInternals.Jobs.ClosedProperty) == bool.FalseString
        && log.Metadata.GetValueOrDefault(OrleansInternals.Jobs.OwnerProperty) == silo.SiloAddress.ToParsableString();

    private string? NameOf(JournalId? id) => id is { IsDefault: false, Value: var value } ? prefix + value : null;
}
