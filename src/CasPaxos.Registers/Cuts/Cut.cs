using CasPaxos.Cuts;
using CasPaxos.Partitions;
using CasPaxos.Records;

namespace CasPaxos.Registers.Cuts;

/// <summary>
/// All registers of a cluster at one moment: a state that a power failure could have left (rules 31 to 33). It is read
/// from the snapshots of a prepare quorum, while the cluster goes on. One call at a time.
/// </summary>
internal sealed class Cut : IAsyncDisposable
{
    /// <summary>How often a page is tried while too few stores answer.</summary>
    private const int AttemptsMax = 5;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PagePatience = TimeSpan.FromMinutes(1);

    private readonly RegisterClient _registers;
    private readonly Configuration _configuration;
    private readonly CutSlot[] _counted;
    private readonly List<CutSlot> _order; // The first prepare quorum is read. The others stand in.
    private readonly ITimer _renewal;
    private int _wasRead; // Since the last renewal.
    private bool _isDisposed;

    internal Cut(RegisterClient registers, Configuration configuration, DateTimeOffset moment, List<CutSlot> counted)
    {
        (_registers, _configuration, _counted, _order, Moment) =
            (registers, configuration, [.. counted], [.. counted], moment);
        var snapshots = counted.ToDictionary(static slot => slot.Slot, static slot => slot.Snapshot);
        Id = new CutId(configuration.Epoch, moment, snapshots).ToString();
        var interval = SnapshotSet.IdleMax / 10;
        _renewal = registers.Time.CreateDetachedTimer(_ => RenewIfRead(), state: null, interval, interval);
    }

    /// <summary>Names the cut for <see cref="AttachAsync"/>. It is no secret.</summary>
    public string Id { get; }

    /// <summary>When the stores stood still, by the clock of the process that took the cut.</summary>
    public DateTimeOffset Moment { get; }

    /// <summary>
    /// True to leave the snapshots when the cut is disposed. Nodes then keep them for
    /// <see cref="SnapshotSet.IdleMax"/>. Those in PostgreSQL end with this process.
    /// </summary>
    public bool IsKept { get; set; }

    public Configuration Configuration => _configuration;

    /// <summary>The slots whose snapshots show the moment.</summary>
    public IReadOnlyList<CutSlot> Counted => _counted;

    private string Quorum => _configuration.Teams.Length > 1 ? "a quorum of a shard's"
        : _configuration.IsWeighted ? "a quorum of the"
        : $"{_configuration.Halves[0].PrepareQuorum}";

    /// <summary>Takes a cut. Writes pause for about one round trip and one commit.</summary>
    /// <remarks>It runs in the caller's context, but not on its scheduler, which may be busy.</remarks>
    /// <exception cref="CutException">No cut is possible now.</exception>
    public static Task<Cut> TakeAsync(RegisterClient registers, CancellationToken cancellationToken) =>
        cancellationToken.IsCancellationRequested
            ? Task.FromCanceled<Cut>(cancellationToken)
            : Surroundings.Run(new CutTaker(registers, cancellationToken).TakeAsync);

    /// <summary>Returns an earlier cut, if enough stores still keep it.</summary>
    /// <exception cref="CutException">The cut has expired, or too few stores answer.</exception>
    public static async Task<Cut> AttachAsync(RegisterClient registers, string id, CancellationToken cancellationToken)
    {
        var configuration = registers.Configuration;
        if (CutId.Parse(id) is not { } parsed || parsed.Epoch != configuration.Epoch
            || !parsed.Snapshots.Keys.All(configuration.All.Contains))
        {
            throw new CutException(
                CutProblem.Expired,
                "The snapshots are not those of the cluster's present members. Begin a new backup.");
        }

        var cut = new Cut(registers, configuration, parsed.Moment, [.. parsed.Snapshots.Select(
            one => new CutSlot(registers, configuration, one.Key) { Snapshot = one.Value })]);
        try
        {
            return CutPage.Suffices(configuration, await cut.RenewAsync(cancellationToken)) ? cut : throw cut.Fail();
        }
        catch
        {
            cut.IsKept = true;
            await cut.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Reads a page, as a listing with values and fences would return it, but with the <see cref="SystemKeys"/>.
    /// </summary>
    /// <param name="after">Only keys above this one; null for the first page.</param>
    /// <param name="limit">About how many rows to examine; 1 to <see cref="RegisterPage.Max"/>.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CutException">The cut has expired, or too few stores answer.</exception>
    public async Task<RegisterPage> ReadAsync(RegisterKey? after, int limit, CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(limit, RegisterPage.Max);
        Volatile.Write(ref _wasRead, 1);
        for (var attempt = 1; ; attempt++)
        {
            if (await TryReadAsync(after, limit, isLast: attempt == AttemptsMax, cancellationToken) is { } page)
            {
                return page;
            }

            await RenewAsync(cancellationToken); // Shows which snapshots are gone for good.
            if (Fail() is var failure && (failure.Problem == CutProblem.Expired || attempt == AttemptsMax))
            {
                throw failure;
            }

            await Task.Delay(Pause, _registers.Time, cancellationToken);
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (!_isDisposed)
        {
            _isDisposed = true;
            await _renewal.DisposeAsync();
            await Task.WhenAll(_counted.Where(_ => !IsKept).Select(static slot => slot.DropAsync()));
        }
    }

    /// <summary>Decodes the result of <see cref="CutPage.Combine"/>.</summary>
    public static RegisterPage ToPage(
        IReadOnlyList<CutRow> rows, IReadOnlyList<RegisterKey> damaged, RegisterKey? next)
    {
        var listed = new List<ListedRegister>(rows.Count);
        var unreadable = damaged.Select(static key => new UnreadableRegister(
            key, "Too many of its copies in the snapshots are damaged.")).ToList();
        foreach (var row in rows)
        {
            try
            {
                var record = RecordCodec.Decode(row.Value);
                if (!record.View.ETag.IsAbsent || record.Fence is not null)
                {
                    listed.Add(ListedRegister.Of(row.Key, record));
                }
            }
            catch (RecordFormatException failure)
            {
                unreadable.Add(new UnreadableRegister(row.Key, failure.Message));
            }
        }

        return new RegisterPage(listed, next) { Unreadable = [.. unreadable.OrderBy(static one => one.Key)] };
    }

    /// <summary>Reads a prepare quorum, and further slots only after a failure or damage.</summary>
    /// <returns>Null if too few slots answer, or if a slot that may hide damage is worth another attempt.</returns>
    private async Task<RegisterPage?> TryReadAsync(
        RegisterKey? after, int limit, bool isLast, CancellationToken cancellationToken)
    {
        var pages = new Dictionary<int, CutPage>();
        var unasked = _order.FindAll(static slot => !slot.IsGone);
        limit = Math.Max(1, limit / _configuration.Teams.Length);
        RegisterPage? page = null;
        while (unasked.Count > 0 && page is not { Unreadable: [] })
        {
            var asked = ChooseNext(unasked, SlotSet.Of(pages.Keys));
            unasked.RemoveAll(asked.Contains);
            var answers = await Task.WhenAll(asked.Select(AskAsync));
            cancellationToken.ThrowIfCancellationRequested();
            foreach (var (slot, answer) in asked.Zip(answers))
            {
                if (answer is not null)
                {
                    pages.Add(slot.Slot, answer);
                }
                else if (_order.Remove(slot))
                {
                    _order.Add(slot);
                }
            }

            if (CutPage.Suffices(_configuration, SlotSet.Of(pages.Keys)))
            {
                var (rows, damaged, next) = CutPage.Combine(_configuration, pages);
                page = ToPage(rows, damaged, next);
            }
        }

        return page is { Unreadable: [] } || isLast || _order.All(slot => slot.IsGone || pages.ContainsKey(slot.Slot))
            ? page
            : null;

        async Task<CutPage?> AskAsync(CutSlot slot)
        {
            CutPage? answer = null;
            await slot.TryAsync(
                async (store, token) => answer = await store.ReadAsync(slot.Snapshot, after, limit, token),
                PagePatience,
                cancellationToken);
            return answer;
        }
    }

    /// <summary>Returns the slots that each team still lacks for its quorum, or else one more.</summary>
    private List<CutSlot> ChooseNext(List<CutSlot> unasked, SlotSet answered)
    {
        var lacking = new List<CutSlot>();
        foreach (var half in _configuration.Views.Select(static view => view.Halves[0]).Distinct())
        {
            foreach (var slot in unasked.Where(slot => half.Slots.Contains(slot.Slot)))
            {
                if (!half.IsQuorum(answered, half.PrepareQuorum))
                {
                    lacking.Add(slot);
                    answered = answered.With(slot.Slot);
                }
            }
        }

        return [.. lacking.DefaultIfEmpty(unasked[0])];
    }

    /// <summary>
    /// Keeps the snapshots that stand in. A cut that nobody reads must expire, because a snapshot stops the vacuum of a
    /// database.
    /// </summary>
    private void RenewIfRead()
    {
        if (Interlocked.Exchange(ref _wasRead, 0) == 1)
        {
            _ = Detached.Start(() => RenewAsync(CancellationToken.None));
        }
    }

    /// <returns>The slots that have confirmed their snapshots.</returns>
    private async Task<SlotSet> RenewAsync(CancellationToken cancellationToken)
    {
        var kept = await Task.WhenAll(_counted.Select(slot => slot.ReleaseAsync(Patience, cancellationToken)));
        cancellationToken.ThrowIfCancellationRequested();
        return CutSlot.SetOf(_counted.Where((_, i) => kept[i]));
    }

    private CutException Fail() =>
        CutPage.Suffices(_configuration, CutSlot.SetOf(_counted.Where(static slot => !slot.IsGone)))
            ? new CutException(
                CutProblem.TooFewStores,
                $"Fewer than {Quorum} replicas with a snapshot answer. " +
                CutSlot.Explain(_counted))
            : new CutException(
                CutProblem.Expired,
                $"Fewer than {Quorum} replicas still have their snapshots, so the backup must " +
                $"begin again. {CutSlot.Explain(_counted)}");
}
