using System.Text.Json.Serialization;
using CasPaxos.Orleans.Moving;
using CasPaxos.Orleans.PointInTime;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>A register that differs from the backup.</summary>
/// <param name="Action">What happens to it.</param>
/// <param name="Key">Its key.</param>
/// <param name="Owner">Its grain; null for none.</param>
/// <param name="Now">Describes its present value; null if it has none.</param>
/// <param name="Then">Describes its value in the backup; null if it had none.</param>
internal sealed record UndoChange(UndoAction Action, string Key, GrainOwner? Owner, string? Now, string? Then)
{
    /// <summary>The first members that differ; null unless both values are states that can be compared.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<MemberDifference>? Members { get; init; }

    /// <summary>How many further members differ.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int MoreMembers { get; init; }
}

/// <summary>Compares the registers of a target with those in a backup. It changes nothing.</summary>
internal sealed class UndoPlan(IRegisterClient registers, UndoTarget target)
{
    /// <summary>Longer values are shown only around their first difference. A type or a list has many.</summary>
    private const int CharsOfMany = 160, CharsOfOne = 600;

    private const int MembersOfMany = 10, MembersOfOne = 100;
    private const int ListingsMax = 16;
    private const string Unreadable = "(unreadable in the backup)";

    private readonly HashSet<string> _doneMoves = [];
    private readonly HashSet<string> _withheld = [];

    /// <summary>Hashed keys in the backup whose grain is unknown, because the value is large or unreadable.</summary>
    private readonly HashSet<string> _unowned = [];

    public List<UndoChange> Changes { get; } = [];

    public long Unchanged { get; private set; }

    /// <summary>True for a grain that was erased after the backup, and that the undo must leave alone.</summary>
    public Predicate<GrainOwner> StaysErased { get; set; } = static _ => false;

    /// <summary>The keys that differ from the backup, but belong to such grains.</summary>
    public IReadOnlySet<string> Withheld => _withheld;

    /// <summary>The grains or the type that were found. They have one service.</summary>
    public List<SelectedGrain> Owners { get; private set; } = [];

    /// <summary>The one grain or type that was found; null for none, and for a list.</summary>
    public SelectedGrain? Owner => target.List is null ? Owners.FirstOrDefault() : null;

    /// <summary>Names the target for people.</summary>
    public string Subject => ShellText.Escape(target.List?.Name ?? Owner?.ToString() ?? target.Key ?? "");

    /// <summary>The moves of all services, as they are now.</summary>
    public List<MoveRecord> Moves { get; private set; } = [];

    /// <summary>Returns the target's lines, and learns from the others what the backup cannot show.</summary>
    public IEnumerable<ExportLine> Select(IEnumerable<ExportLine> lines) => PastRegisters.Select(lines, (key, value) =>
    {
        if (target.Take(key, value))
        {
            return true;
        }

        if (key.Contains("/#", StringComparison.Ordinal) && target.FindOwner(key, value) is null)
        {
            var isMove = StoredKinds.Moves.Has(key) && !value.IsEmpty;
            if (isMove && MoveRecord.Decode(new RegisterKey(key), value).Stage >= MoveStage.Done)
            {
                _doneMoves.Add(key);
            }

            _unowned.Add(key);
        }

        return false;
    });

    /// <param name="past">The result of <see cref="Select"/>, as a file.</param>
    /// <param name="survey">Of that file.</param>
    /// <param name="applies">False for a preview.</param>
    /// <param name="stop">Stops the work.</param>
    /// <exception cref="AdminException">The target is not clear, or its data is not in the registers.</exception>
    public async Task CompareAsync(Stream past, ExportSurvey survey, bool applies, CancellationToken stop)
    {
        Moves = (await MoveRecord.ListAsync(registers, null, stop)).ConvertAll(static move => move.Record);
        _doneMoves.UnionWith(survey.Header.Undone?.DoneMoves ?? []);
        Changes.Clear();
        (Unchanged, past.Position) = (0, 0);
        using var reader = new ExportReader(past);
        using var lines = reader.ReadAll().Where(static line => !line.IsOfPart).GetEnumerator();
        var next = lines.MoveNext() ? lines.Current : null;
        await foreach (var present in ListAsync(stop))
        {
            for (; next is not null && new RegisterKey(next.Key!) < present.Key;
                next = lines.MoveNext() ? lines.Current : null)
            {
                Add(next.Key!, now: null, next, survey);
            }

            var isSame = next?.Key == present.Key.Text;
            Add(present.Key.Text, present.Value, isSame ? next : null, survey, present.Lifetime);
            next = !isSame ? next : lines.MoveNext() ? lines.Current : null;
        }

        for (; next is not null; next = lines.MoveNext() ? lines.Current : null)
        {
            Add(next.Key!, now: null, next, survey);
        }

        Owners = target.Choose(applies);
        var service = Owners.FirstOrDefault()?.Service;
        if (Moves.Find(move => move.Stage == MoveStage.Prepared && move.Subject.Service == service) is { } early)
        {
            throw AdminException.Refuse(
                $"Silos still keep {early.Subject} in the source of a move, which the backup does not cover.");
        }

        if (survey.Header.Undone is { } saved && !Covers(saved))
        {
            throw AdminException.Refuse(
                $"The file has only what an undo of {ShellText.Escape(saved.Grains ?? saved.Key!)} has replaced. Use " +
                "the command that this undo has printed.");
        }
    }

    /// <summary>Comes before <see cref="Select"/>, and again when grains may have used another storage.</summary>
    public Task SurveyAsync(CancellationToken stop) => target.SurveyAsync(registers, stop);

    /// <summary>Describes a file with the present registers of the target.</summary>
    public UndoScope ToScope() => new(
        Owners.FirstOrDefault()?.Service,
        target.List?.Name ?? Owner?.Escaped,
        target.Key,
        [.. Moves.Where(static move => move.Stage >= MoveStage.Done).Select(static move => move.Subject.Key.Text)])
    {
        Listed = target.List is null ? null : [.. Owners.Select(static grain => grain.Escaped)],
    };

    /// <summary>Such a file does not show that the registers of any other grain were absent.</summary>
    private bool Covers(UndoScope saved) => (target.Key is null || target.Key == saved.Key)
        && Owners.TrueForAll(owner => owner.Service == saved.Service && (saved.Listed?.Contains(owner.Escaped)
            ?? $"{owner.Escaped}/".StartsWith($"{saved.Grains}/", StringComparison.Ordinal)));

    private (string? Now, string? Then) Excerpt(string? now, string? then)
    {
        var chars = target.IsBulk ? CharsOfMany : CharsOfOne;
        var start = Math.Max(0, (now ?? "").AsSpan().CommonPrefixLength(then) - (chars / 4));
        return (Cut(now), Cut(then));

        string? Cut(string? text) => text is null || text.Length <= chars ? text
            : $"{(start > 0 ? "…" : "")}{string.Concat(text[start..].EnumerateRunes().Take(chars))}" +
                (text.Length - start > chars ? "…" : "");
    }

    private void Add(
        string key, ReadOnlyMemory<byte>? now, ExportLine? line, ExportSurvey survey, Records.Lifetime? lifetime = null)
    {
        var (then, register) = (RootImport.ContentOf(line?.Value), new RegisterKey(key));
        var owner = target.FindOwner(key, line?.Value ?? now ?? default);
        now = RootImport.ContentOf(now);
        var isUnknown = line is null ? _unowned.Contains(key)
            : line.Unreadable is not null || survey.IsTorn(register) || survey.HasGap(register);
        var source = then is null && now is { } held
            ? new EarlierSources(Moves, _doneMoves).Find(key, owner, held)
            : null;
        var action = UndoRule.Decide(
            exists: now is not null,
            isCleared: then is null && now is { } marker && PastRegisters.IsCleared(key, marker),
            isUnknown || source is not null ? PastState.Unknown
                : then is not { } value ? PastState.Absent
                : !new ImportedRegister { Lifetime = line!.Lifetime, Clock = survey.Header.Clock }.HasDeadline(lifetime)
                    ? PastState.Other
                : now is { } present && RegisterImport.IsSame(present, value, survey.Logs) ? PastState.Same
                : PastState.Other);
        if (action is null)
        {
            Unchanged++;
            return;
        }

        if (then is not null && owner is not null && StaysErased(owner))
        {
            _withheld.Add(key);
            var shown = now is null ? null : "(stored since the erasure)";
            Changes.Add(new UndoChange(UndoAction.Keep, key, owner, shown, "(the grain was erased since)"));
            return;
        }

        var change = new UndoChange(action.Value, key, owner, Now: null, isUnknown ? Unreadable : source);
        Changes.Add(Describe(change, now, change.Then is null ? then : null));
    }

    private UndoChange Describe(UndoChange change, ReadOnlyMemory<byte>? now, ReadOnlyMemory<byte>? then)
    {
        var present = MemberDifferences.ReadState(change.Key, now);
        var former = MemberDifferences.ReadState(change.Key, then);
        var members = present is null || former is null ? null : MemberDifferences.Compare(present, former).ToList();

        // If only names of types differ, or the serializer, then only the stored text shows that.
        var texts = members is []
            ? Excerpt(Summarize(now), Summarize(then))
            : Excerpt(present?.GetRawText() ?? Summarize(now), change.Then ?? former?.GetRawText() ?? Summarize(then));
        change = change with { Now = texts.Now, Then = texts.Then };
        if (members is null or [] or [{ Path: "" }])
        {
            return change;
        }

        List<MemberDifference> shown =
        [
            .. from member in members.Take(target.IsBulk ? MembersOfMany : MembersOfOne)
               let values = Excerpt(member.Now, member.Then)
               select member with { Now = values.Now, Then = values.Then },
        ];
        return change with { Members = shown, MoreMembers = members.Count - shown.Count };

        string? Summarize(ReadOnlyMemory<byte>? value) =>
            value is { } bytes ? PastRegisters.Summarize(change.Key, bytes) : null;
    }

    /// <summary>Returns the target's present registers, in the order of their keys.</summary>
    public async IAsyncEnumerable<ListedRegister> ListAsync(
        [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken stop)
    {
        // A list needs thousands of short listings, so several begin at once.
        foreach (var prefixes in ListDisjointPrefixes().Chunk(target.List is null ? 1 : ListingsMax))
        {
            var listings = Array.ConvertAll(prefixes, prefix => registers.ListAllAsync(
                new ListQuery(prefix)
                {
                    WithValues = true,
                    KeepsPacked = true, // A saved state may fit its register only if it is compressed.
                    Through = target.Key is null ? null : new(prefix),
                },
                stop).GetAsyncEnumerator(stop));
            var begun = await Task.WhenAll(listings.Select(static listing => listing.MoveNextAsync().AsTask()));
            for (var i = 0; i < listings.Length; i++)
            {
                await using var listing = listings[i];
                for (var hasMore = begun[i]; hasMore; hasMore = await listing.MoveNextAsync())
                {
                    if (target.Take(listing.Current.Key.Text, listing.Current.Value))
                    {
                        yield return listing.Current;
                    }
                }
            }
        }
    }

    private IEnumerable<string> ListDisjointPrefixes()
    {
        string? covered = null;
        foreach (var prefix in target.ListPrefixes().OrderBy(static text => new RegisterKey(text)))
        {
            if (covered is null || !prefix.StartsWith(covered, StringComparison.Ordinal))
            {
                yield return covered = prefix;
            }
        }
    }
}
