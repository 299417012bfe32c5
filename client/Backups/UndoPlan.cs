using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct.Moving;
using CasPaxos.Orleans.PointInTime;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Roots;

namespace CasPaxos.Client;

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

    private readonly HashSet<string> _statePrefixes = [ReservedKeys.Grains.TrimEnd('/')];
    private readonly HashSet<string> _services = [];
    private readonly Dictionary<string, MoveStage> _earlierMoves = [];
    private readonly HashSet<GrainOwner?> _owners = [];

    /// <summary>Hashed keys in the backup whose grain is unknown, because the value is large or unreadable.</summary>
    private readonly HashSet<string> _unowned = [];

    public List<UndoChange> Changes { get; } = [];

    public long Unchanged { get; private set; }

    /// <summary>The grain or the type that was found; null for none.</summary>
    public GrainOwner? Owner { get; private set; }

    /// <summary>Names the target for people.</summary>
    public string Subject => ShellText.Escape(Owner?.Grain ?? target.Key ?? "");

    /// <summary>Returns the target's lines, and learns from the others where grains have their registers.</summary>
    public IEnumerable<ExportLine> Select(IEnumerable<ExportLine> lines) => PastRegisters.Select(lines, (key, value) =>
    {
        var owner = GrainOwner.Of(key, value);
        _ = owner is not null && _services.Add(owner.Service);
        _ = owner is { IsState: true } && _statePrefixes.Add(key[..key.IndexOf('/', StringComparison.Ordinal)]);
        _ = owner is null && key.Contains("/#", StringComparison.Ordinal) && key != target.Key
            && (value.IsEmpty || Root.IsRoot(value.Span)) && _unowned.Add(key);
        if (owner is null && !value.IsEmpty && key.StartsWith(MoveSubject.Prefix, StringComparison.Ordinal))
        {
            _earlierMoves[key] = MoveRecord.Decode(new RegisterKey(key), value).Stage;
        }

        return key == target.Key || target.Contains(owner);
    });

    /// <param name="past">The result of <see cref="Select"/>, as a file.</param>
    /// <param name="survey">Of that file.</param>
    /// <param name="stop">Stops the work.</param>
    /// <exception cref="CommandFailedException">
    /// The target is not clear, or its data is not in the registers.
    /// </exception>
    public async Task CompareAsync(Stream past, ExportSurvey survey, CancellationToken stop)
    {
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
            Add(present.Key.Text, present.Value, isSame ? next : null, survey);
            next = !isSame ? next : lines.MoveNext() ? lines.Current : null;
        }

        for (; next is not null; next = lines.MoveNext() ? lines.Current : null)
        {
            Add(next.Key!, now: null, next, survey);
        }

        Owner = target.RequireOne(_owners);
        await RespectMovesAsync(stop);
    }

    /// <summary>Returns the services that have silos or data, except in a storage with a prefix of its own.</summary>
    public static async Task<HashSet<string>> ListServicesAsync(IRegisterClient registers, CancellationToken stop)
    {
        var services = new HashSet<string>();
        string[] tops = [ReservedKeys.Grains, ReservedKeys.Reminders, GrainOwner.Events, GrainOwner.Journals];
        foreach (var top in tops.Append(ReservedKeys.Membership))
        {
            // Only the names of events have a plus sign for a space.
            services.UnionWith((await ListFoldersAsync(registers, top, stop)).Select(one => top == GrainOwner.Events
                ? System.Net.WebUtility.UrlDecode(one[top.Length..^1])
                : Uri.UnescapeDataString(one[top.Length..^1])));
        }

        return services;
    }

    private static (string?, string?) Excerpt(string? now, string? then, int chars)
    {
        var start = Math.Max(0, (now ?? "").AsSpan().CommonPrefixLength(then) - (chars / 4));
        return (Cut(now), Cut(then));

        string? Cut(string? text) => text is null || text.Length <= chars ? text
            : $"{(start > 0 ? "…" : "")}{string.Concat(text[start..].EnumerateRunes().Take(chars))}" +
                (text.Length - start > chars ? "…" : "");
    }

    private void Add(string key, ReadOnlyMemory<byte>? now, ExportLine? line, ExportSurvey survey)
    {
        var (then, register) = (RootImport.ContentOf(line?.Value), new RegisterKey(key));
        var owner = GrainOwner.Of(key, line?.Value ?? now ?? default);
        _owners.Add(target.Grains is { Keys: null } && owner is not null ? owner with { Key = "", What = "" } : owner);
        now = RootImport.ContentOf(now);
        var isUnknown = line is null ? _unowned.Contains(key)
            : line.Unreadable is not null || survey.IsTorn(register) || survey.HasGap(register);
        var action = UndoRule.Decide(
            exists: now is not null,
            isCleared: then is null && now is { } marker && PastRegisters.IsCleared(key, marker),
            isUnknown ? PastState.Unknown
                : then is not { } value ? PastState.Absent
                : now is { } present && RegisterImport.IsSame(present, value, survey.Logs) ? PastState.Same
                : PastState.Other);
        if (action is null)
        {
            Unchanged++;
            return;
        }

        var texts =
            (Now: Summarize(now), Then: action == UndoAction.Keep ? "(unreadable in the backup)" : Summarize(then));
        texts = Excerpt(texts.Now, texts.Then, target.Grains is { Keys: null } ? CharsOfType : CharsOfOne);
        Changes.Add(new UndoChange(action.Value, key, owner, texts.Now, texts.Then));

        string? Summarize(ReadOnlyMemory<byte>? value) =>
            value is { } bytes ? PastRegisters.Summarize(key, bytes) : null;
    }

    /// <summary>Returns the target's present registers, in the order of their keys.</summary>
    private async IAsyncEnumerable<ListedRegister> ListAsync(
        [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken stop)
    {
        string? covered = null;
        foreach (var prefix in (await ListPrefixesAsync(stop)).OrderBy(static text => new RegisterKey(text)))
        {
            if (covered is not null && prefix.StartsWith(covered, StringComparison.Ordinal))
            {
                continue;
            }

            covered = prefix;
            var query = new ListQuery(prefix) { WithValues = true, Through = target.Key is null ? null : new(prefix) };
            await foreach (var register in registers.ListAllAsync(query, stop)
                .Where(one => target.Contains(one.Key.Text, one.Value)))
            {
                yield return register;
            }
        }
    }

    private async Task<List<string>> ListPrefixesAsync(CancellationToken stop)
    {
        var prefixes = new List<string>(target.Key is null ? [] : [target.Key]);
        if (target.Grains is not { } grains)
        {
            return prefixes;
        }

        // The backup may be older than the first grain of a service.
        _services.UnionWith(await ListServicesAsync(registers, stop));
        foreach (var service in target.Service is null ? _services : [target.Service])
        {
            var journals =
                await ListFoldersAsync(registers, $"{GrainOwner.Journals}{Uri.EscapeDataString(service)}/", stop);
            prefixes.AddRange(grains.ListPrefixes(service, _statePrefixes, journals));
        }

        return prefixes;
    }

    /// <summary>
    /// Returns the keys below a prefix up to their next slash. It skips the rest of each such folder.
    /// </summary>
    private static async Task<List<string>> ListFoldersAsync(
        IRegisterClient registers, string prefix, CancellationToken stop)
    {
        var folders = new List<string>();
        for (var query = new ListQuery(prefix) { Limit = 100 }; ;)
        {
            var page = await registers.ListAsync(query, stop);
            folders.AddRange(page.Registers
                .Select(one => one.Key.Text[..(one.Key.Text.IndexOf('/', prefix.Length) + 1)])
                .Where(static folder => folder is not "").Except(folders).ToList());
            if (page.Next is not { } next)
            {
                return folders;
            }

            // The character 0 follows the slash.
            var isInside = folders is [.., var last] && next.Text.StartsWith(last, StringComparison.Ordinal);
            query = query with { After = isInside ? new RegisterKey($"{folders[^1][..^1]}0") : next };
        }
    }

    /// <summary>
    /// While data moves in from another storage, a missing register does not mean that there was no data.
    /// </summary>
    private async Task RespectMovesAsync(CancellationToken stop)
    {
        foreach (var (register, move) in await MoveRecord.ListAsync(registers, Owner?.Service, stop))
        {
            if (Owner is not null && move.Stage == MoveStage.Prepared)
            {
                throw new CommandFailedException(
                    ExitCodes.Refused,
                    $"{RestoreCommand.Refused} Silos still keep {move.Subject} in the source of a move, which the " +
                    "backup does not cover.");
            }

            var wasDone = _earlierMoves.GetValueOrDefault(register.Key.Text) >= MoveStage.Done;
            for (var i = 0; i < Changes.Count && !wasDone; i++)
            {
                Changes[i] = Changes[i] is { Action: UndoAction.Delete } change
                    && change.Key.StartsWith(move.Subject.DataPrefix, StringComparison.Ordinal)
                        ? change with { Action = UndoAction.Keep, Then = "(maybe still in the source of a move)" }
                        : Changes[i];
            }
        }
    }
}
