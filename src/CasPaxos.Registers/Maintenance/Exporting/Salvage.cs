using System.Runtime.CompilerServices;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Roots;

namespace CasPaxos.Registers.Maintenance;

/// <summary>The store of a slot, opened only to read its rows. It needs no other slot, and serves nobody.</summary>
internal interface ISurvivingStore : IAsyncDisposable
{
    /// <summary>The identity of the store; null if it is damaged.</summary>
    StoredIdentity? Identity { get; }

    /// <summary>The earlier incarnations of a store that is rejoining; none for any other (rule R2).</summary>
    IReadOnlyList<Guid> Formers => [];

    /// <summary>Each finding of damage, with the store, and what may be missing or old because of it.</summary>
    IReadOnlyList<string> Damage => [];

    /// <summary>About how many rows it has; 0 if this is not known.</summary>
    long RowsEstimate { get; }

    /// <summary>Returns rows with their whole values. The epoch of the request is ignored.</summary>
    /// <exception cref="ClusterException">The store cannot be read.</exception>
    Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken);
}

/// <summary>
/// Reads the registers of a cluster that has lost its quorum for good. Each register gets the newest intact value of
/// the surviving stores. Nothing proves that it is the chosen one.
/// </summary>
internal sealed class Salvage
{
    private readonly IReadOnlyList<ISurvivingStore> _stores;
    private readonly Configuration _configuration;
    private readonly IReadOnlyList<ConfigurationRecord> _records;
    private readonly bool _isClusterKnown;

    /// <param name="stores">The survivors.</param>
    /// <param name="records">Their copies of the configuration register, whose history names the rejoins.</param>
    /// <exception cref="ClusterException">The stores are not members of one cluster, or hold nothing.</exception>
    public Salvage(IReadOnlyList<ISurvivingStore> stores, IReadOnlyList<ConfigurationRecord>? records = null)
    {
        _stores = stores;
        _records = records ?? [];
        var newest = stores.Select(static store => store.Identity?.Configuration).OfType<Configuration>()
            .GroupBy(static one => one.ClusterId).MaxBy(static cluster => cluster.Count())
            ?.MaxBy(static one => one.Epoch);
        if (newest is null && stores.All(static store => store.RowsEstimate == 0))
        {
            throw new ClusterException(Damage.Count > 0
                ? $"No register is left. {string.Join(' ', Damage)} Name other stores, or restore a backup."
                : "The store has never been a member of a cluster, so it holds nothing.");
        }

        _isClusterKnown = newest is not null;
        _configuration = newest ?? Configuration.Majority(Surroundings.NewGuid(), epoch: 1, [Surroundings.NewGuid()]);
        foreach (var (index, store) in stores.Index())
        {
            // The rows of a former member would bring erased registers back. Alone, it is still better than nothing.
            if (stores.Count > 1 && store.Identity is { } identity && SlotOf(store) is null)
            {
                throw new ClusterException(
                    $"Store {index + 1} is no member of cluster {newest?.ClusterId ?? identity.ClusterId} in epoch " +
                    $"{_configuration.Epoch}. Leave it out.");
            }
        }
    }

    /// <summary>The damage of all stores.</summary>
    public IReadOnlyList<string> Damage =>
        [.. _stores.SelectMany(static store => store.Damage), .. FindLostTeams(), .. FindFormerServers()];

    /// <summary>
    /// False if the stores were only joining, or had left. Many registers may then be missing or old.
    /// </summary>
    public bool MayHaveFullMember => _stores.Any(store => store.Identity is null
        || (SlotOf(store) is { } slot && _configuration.Before.Contains(slot)));

    /// <summary>Also reads the history, if a store knows that it is no member any more.</summary>
    /// <exception cref="ClusterException">The stores are not members of one cluster, or hold nothing.</exception>
    public static async Task<Salvage> OpenAsync(IReadOnlyList<ISurvivingStore> stores, CancellationToken stop)
    {
        var hasLeft = stores.Any(static one => one.Identity?.Configuration is { } own && FindSlot(own, one) is null);
        var request = new ScanRequest(Epoch: 0, ConfigurationRecord.Key.Text, After: null, Limit: 1);
        List<ConfigurationRecord> records = [];
        foreach (var store in hasLeft ? stores : [])
        {
            try
            {
                if ((await store.ScanAsync(request with { WithValues = true }, stop)).Rows is [var row, ..]
                    && row.Key == ConfigurationRecord.Key && RegisterCopies.TryDecode(row.Value) is { } copy)
                {
                    records.Add(ConfigurationCodec.Decode(copy.Payload.Span));
                }
            }
            catch (Exception failure) when (failure is ClusterException or RecordFormatException)
            {
                // Another store may have an intact copy.
            }
        }

        return new(stores, records);
    }

    /// <summary>Describes the file. The id of the cluster is empty if no store has kept it.</summary>
    public ExportHeader Describe(string prefix, DateTimeOffset now) => new(
        ExportHeader.FormatNow,
        ExportKind.Salvage,
        _isClusterKnown ? _configuration.ClusterId : Guid.Empty,
        now,
        prefix,
        _configuration.Floors.Version);

    /// <summary>Returns the registers with a prefix after a key, page by page. Their parts come first.</summary>
    /// <remarks>If a store fails, an unreadable register marks the place, and the other stores go on.</remarks>
    public IAsyncEnumerable<IReadOnlyList<ExportLine>> ReadAsync(string prefix, RegisterKey? after, Pace pace)
    {
        pace.Expect(prefix.Length == 0 && after is null ? _stores.Max(static store => store.RowsEstimate) : 0);
        var afterPart = after is { } key && PartKeys.Contains(key.Text) ? after : null;
        return ScanAsync(PartKeys.PrefixOf(prefix), afterPart, pace, IsWanted)
            .Concat(ScanAsync(prefix, after, pace, static line => !SystemKeys.Contains(line.Key!)));

        bool IsWanted(ExportLine part) =>
            part.Owner.Text.StartsWith(prefix, StringComparison.Ordinal) && !(part.Owner <= after);
    }

    private async IAsyncEnumerable<IReadOnlyList<ExportLine>> ScanAsync(
        string prefix,
        RegisterKey? after,
        Pace pace,
        Func<ExportLine, bool> isWanted,
        [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        for (var stores = _stores.ToList(); stores.Count > 0;)
        {
            var request = new ScanRequest(Epoch: 0, prefix, after, pace.PageSize) { WithValues = true };
            var scans = stores.ConvertAll(store => store.ScanAsync(request, cancellation));
            await ((Task)Task.WhenAll(scans)).ConfigureAwait(Surroundings.AnyOutcome);
            if (scans.Find(static scan => scan.Exception?.InnerException is ClusterException) is { } failed)
            {
                stores.RemoveAt(scans.IndexOf(failed));
                after = new RegisterKey($"{after?.Text ?? prefix}\0");
                var problem =
                    $"ALL LATER REGISTERS OF A STORE ARE MISSING. {failed.Exception!.InnerException!.Message}";
                yield return [new ExportLine { Key = after.Value.Text, Unreadable = problem }];
                continue;
            }

            var pages = await Task.WhenAll(scans);
            var slots = stores.ConvertAll(SlotOf);
            var page = new FoundPage(
                _configuration,
                SlotSet.First(pages.Length),
                pages.Index().ToDictionary(),
                found => slots[found.Slot] is not { } slot || !_configuration.IsLeftover(found.Row.Key, slot));
            yield return [.. page.Rows.Select(Choose).OfType<ExportLine>().Where(isWanted)];
            if (page.Next is not { } next)
            {
                break;
            }

            after = PartKeys.Contains(next.Text) && !PartKeys.Contains(prefix) ? PartKeys.End : next;
        }
    }

    private static int? FindSlot(Configuration configuration, ISurvivingStore store) => store.Identity is { } identity
        ? store.Formers.Append(identity.Incarnation).Max(configuration.FindSlot)
        : null;

    /// <returns>Null if the store is no member, or if its identity is damaged.</returns>
    private int? SlotOf(ISurvivingStore store) => FindSlot(_configuration, store) ?? FindFencedSlot(store);

    /// <summary>
    /// Recognises a server that a rejoin has shut out (rule R3). Until the reconciliation has ended, it may have the
    /// only surviving copy of a write.
    /// </summary>
    private int? FindFencedSlot(ISurvivingStore store)
    {
        if (store.Identity?.Configuration is not { } own || own.ClusterId != _configuration.ClusterId)
        {
            return null;
        }

        // It may have been told of its fence. If not, only a rejoin changes the incarnation of a member that stays.
        var slot = FindSlot(own, store) ?? own.All.ToList().Cast<int?>().FirstOrDefault(
            one => _records.Any(record => record.HasFenced(one!.Value, own.Epoch)));
        return slot is { } found && _configuration.All.Contains(found)
            && own.Members[found].Since == _configuration.Members[found].Since
                ? found
                : null;
    }

    /// <summary>Nothing is erased during a rejoin, but only a store with its claim shows that it still lasts.</summary>
    private IEnumerable<string> FindFormerServers() =>
        from one in _stores.Index()
        where _isClusterKnown && FindSlot(_configuration, one.Item) is null && FindFencedSlot(one.Item) is not null
        where !_stores.Any(other =>
            FindSlot(_configuration, other) is not null && other.Formers.Contains(one.Item.Identity!.Incarnation))
        select $"Store {one.Index + 1} is a replica's server from before a rejoin. If that rejoin had ended, " +
            "registers that were erased since then are back. In that case, leave the store out.";

    private IEnumerable<string> FindLostTeams()
    {
        // The constructor asks for the damage before it has chosen a configuration.
        var map = _isClusterKnown ? _configuration.Map : null;
        var present = map is null ? default : SlotSet.Of(_stores.Select(SlotOf).OfType<int>());
        return (map?.Teams ?? [])
            .Where(team => map!.CountOf(team.Number) > 0 && team.Halves[0].Slots.Intersect(present).Count == 0)
            .Select(team => $"No store of shard {team.Number} was named, so the registers of its " +
                $"{map!.CountOf(team.Number)} of {Partition.Count} partitions are missing.")
            .Concat(map?.Teams.Any(static team => team.HasLeftovers) == true && _stores.Any(one => SlotOf(one) is null)
                ? ["The shard of a store is not known, so registers that were deleted after a rebalancing may be back."]
                : []);
    }

    /// <returns>Null if the register does not exist.</returns>
    private static ExportLine? Choose(IGrouping<RegisterKey, FoundRow> rows)
    {
        var checksum = new ValueChecksum(rows.Key);
        var intact = rows.Select(static found => found.Row)
            .Where(row => checksum.IsIntact(row.Value.Span, row.AcceptedBallot)).ToList();
        var newest = intact.DefaultIfEmpty().MaxBy(static row => row.AcceptedBallot);
        if (newest.AcceptedBallot.IsZero)
        {
            return intact.Count == rows.Count() ? null : Unreadable("Every surviving copy is damaged.");
        }

        return RegisterCopies.TryDecode(newest.Value) switch
        {
            null => Unreadable("A newer version has written the register."),
            { IsErasable: true } => null,
            var record => ExportLine.Of(ListedRegister.Of(rows.Key, record)),
        };

        ExportLine Unreadable(string why) => new() { Key = rows.Key.Text, Unreadable = why };
    }
}
