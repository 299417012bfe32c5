using CasPaxos.Increments;
using CasPaxos.Orleans.Guarding;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>Gives a function all lines of a file, and returns the header as it is after the last one.</summary>
internal delegate Task<ExportHeader> FileReading(Func<IEnumerable<ExportLine>, Task> use);

/// <summary>
/// Decides the prepare records of a file from that file alone (rule U1). In the cluster, their coordinators have long
/// forgotten these transactions, and would answer that they were aborted.
/// </summary>
internal sealed class FileSettlement(TransactionReader reader)
{
    private const int NamedMax = 3;

    private readonly List<(FoundState State, TransactionOutline Outline)> _open = [];
    private readonly Dictionary<string, List<ExportLine>> _settled = [];
    private readonly List<(string Key, string Text)> _doubts = [];

    /// <summary>The keys of the transactional states among the scanned lines.</summary>
    public HashSet<string> Keys { get; } = [];

    public bool ChangesLines => _settled.Count > 0;

    /// <summary>Says which states may have a committed transaction that cannot be kept; null if none has.</summary>
    public string? Doubts => _doubts is [] ? null
        : string.Join(' ', _doubts.Take(NamedMax).Select(static doubt => doubt.Text)) +
            (_doubts.Count > NamedMax ? $" There are {_doubts.Count - NamedMax:N0} more such states." : "");

    /// <summary>Returns the reading of a stream that can seek.</summary>
    public static FileReading ReadingOf(Stream file) => async use =>
    {
        using var lines = new ExportReader(file);
        await use(lines.ReadAll());
        return lines.Header;
    };

    /// <summary>Returns the reading of one moment of a continuous backup.</summary>
    public static FileReading ReadingOf(ChainStore store, IReadOnlyList<ChainFile> files, CancellationToken stop) =>
        async use =>
        {
            using var chain = await ChainReader.OpenAsync(store, files, new Pace(TimeProvider.System), stop);
            await use(chain.Lines);
            return chain.Header;
        };

    /// <summary>Finds the prepare records.</summary>
    /// <param name="lines">The lines that will be written.</param>
    /// <param name="stays">True for a state that will not be written after all.</param>
    /// <param name="stop">Stops the work.</param>
    public async Task ScanAsync(
        IEnumerable<ExportLine> lines, Func<FoundState, Task<bool>> stays, CancellationToken stop)
    {
        await foreach (var (state, outline) in reader.ReadAllAsync(FoundState.ReadAllAsync(lines, stop), stop))
        {
            // A cleared state has no outline, but can replace one that has. That must be known before any warning.
            if (outline is not null
                || (state.Record is { Cleared: true } && await reader.HasOwnSerializerAsync(state, stop)))
            {
                Keys.Add(state.Key);
            }

            if (outline is { Prepared: [_, ..] } && !await stays(state))
            {
                _open.Add((state, outline));
            }
            else if (outline is null && await reader.IsForSilosAsync(state, stop) && !await stays(state))
            {
                _doubts.Add((state.Key, $"'{ShellText.Escape(state.Key)}' is a transactional state that only the " +
                    "application's serializer can read, and that has failed."));
            }
        }
    }

    /// <summary>Reads the whole file once more, but only if the scan has found a prepare record.</summary>
    public async Task DecideAsync(FileReading whole, CancellationToken stop)
    {
        if (_open is [])
        {
            return;
        }

        var search = new CoordinatorSearch(_open);
        var file = await whole(lines => search.ReadAsync(lines, reader, stop));
        foreach (var (state, outline) in _open)
        {
            var (number, doubt) = TransactionRule.FindCommitted(outline, prepared => TransactionRule.WasCommitted(
                prepared, search.Describe(file, state.Name.Service, prepared.Coordinator)));
            var subject = $"'{ShellText.Escape(state.Key)}' was in the middle of a transaction";
            if (doubt is not null)
            {
                var coordinator = doubt.Coordinator is { } party ? $", '{ShellText.Escape(party)}'," : "";
                _doubts.Add((state.Key, $"{subject}, and the file does not show whether its coordinator{coordinator} " +
                    "had committed that."));
            }
            else if (await reader.SettleAsync(state, number, stop) is { } settled)
            {
                _settled[state.Key] = state.ToLines(settled);
            }
            else if (number != outline.Committed)
            {
                _doubts.Add((state.Key, $"{subject} that was committed, but its record cannot be rewritten safely."));
            }
        }
    }

    /// <summary>Drops the doubts about the states that will not be written.</summary>
    public async Task DismissAsync(Func<string, Task<bool>> isLeftOut)
    {
        foreach (var doubt in _doubts.ToList())
        {
            if (await isLeftOut(doubt.Key))
            {
                _doubts.Remove(doubt);
            }
        }
    }

    /// <summary>Returns the lines, with the settled states in place of the stored ones.</summary>
    public IEnumerable<ExportLine> Amend(IEnumerable<ExportLine> lines) => !ChangesLines ? lines : lines.SelectMany(
        line => _settled.GetValueOrDefault(line.Owner.Text) is not { } settled ? [line] : line.IsOfPart ? [] : settled);
}
