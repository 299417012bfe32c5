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
internal sealed record UndoChange(UndoAction Action, string Key, GrainOwner? Owner, string? Now, string? Then);

/// <summary>Compares the registers of a target with those in a backup. It changes nothing.</summary>
internal sealed class UndoPlan(IRegisterClient registers, UndoTarget target)
{
    /// <summary>Longer values are shown only around their first difference. A whole grain type has many.</summary>
    private const int CharsOfType = 160, CharsOfOne = 600;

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

    /// <summary>The grain or the type that was found; null for none.</summary>
    public SelectedGrain? Owner { get; private set; }

    /// <summary>Names the target for people.</summary>
    public string Subject => ShellText.Escape(Owner?.ToString() ?? target.Key ?? "");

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

        Owner = target.Choose(applies);
        if (Moves.Find(move => move.Stage == MoveStage.Prepared && move.Subject.Service == Owner?.Service) is { } early)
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
        Owner?.Service,
        Owner?.Escaped,
        target.Key,
        [.. Moves.Where(static move => move.Stage >= MoveStage.Done).Select(static move => move.Subject.Key.Text)]);

    /// <summary>Such a file does not show that the registers of any other grain were absent.</summary>
    private bool Covers(UndoScope saved) => Owner is null
        ? target.Key is null || target.Key == saved.Key
        : Owner.Service == saved.Service
            && $"{Owner.Escaped}/".StartsWith($"{saved.Grains}/", StringComparison.Ordinal);

    private static (string?, string?) Excerpt(string? now, string? then, int chars)
    {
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

        var texts = (Now: Summarize(now), Then: isUnknown ? "(unreadable in the backup)" : source ?? Summarize(then));
        texts = Excerpt(texts.Now, texts.Then, target.Grains is { IsWholeType: true } ? CharsOfType : CharsOfOne);
        Changes.Add(new UndoChange(action.Value, key, owner, texts.Now, texts.Then));

        string? Summarize(ReadOnlyMemory<byte>? value) =>
            value is { } bytes ? PastRegisters.Summarize(key, bytes) : null;
    }

    /// <summary>Returns the target's present registers, in the order of their keys.</summary>
    public async IAsyncEnumerable<ListedRegister> ListAsync(
        [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken stop)
    {
        string? covered = null;
        foreach (var prefix in target.ListPrefixes().OrderBy(static text => new RegisterKey(text)))
        {
            if (covered is not null && prefix.StartsWith(covered, StringComparison.Ordinal))
            {
                continue;
            }

            covered = prefix;
            var query = new ListQuery(prefix)
            {
                WithValues = true,
                KeepsPacked = true, // A saved state may fit its register only if it is compressed.
                Through = target.Key is null ? null : new(prefix),
            };
            await foreach (var register in registers.ListAllAsync(query, stop)
                .Where(one => target.Take(one.Key.Text, one.Value)))
            {
                yield return register;
            }
        }
    }
}
