using CasPaxos.Orleans.Guarding;
using CasPaxos.Orleans.Moving;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>Collects what a file shows of some coordinators, in one reading.</summary>
internal sealed class CoordinatorSearch
{
    /// <summary>How many states of a kind are read to learn whether the file covers its storage.</summary>
    private const int SamplesMax = 8;

    private readonly Dictionary<(string Service, string Party), List<TransactionOutline?>> _found = [];
    private readonly Dictionary<(string Service, string Kind), int> _samples = [];
    private readonly HashSet<(string Service, string Kind)> _covered = [];
    private readonly HashSet<string> _movingServices = [];

    /// <summary>The hashed keys that the coordinators would have, for each prefix of such keys.</summary>
    private readonly Dictionary<string, Dictionary<string, (string Service, string Party)>> _hashed = [];

    /// <param name="participants">States of the file, and their records.</param>
    public CoordinatorSearch(IEnumerable<(FoundState State, TransactionOutline Outline)> participants)
    {
        foreach (var (state, outline) in participants)
        {
            _covered.Add((state.Name.Service, KindOf(state.Party)));
            foreach (var party in outline.Prepared.Select(static one => one.Coordinator).OfType<string>())
            {
                _found.TryAdd((state.Name.Service, party), []);
                _samples.TryAdd((state.Name.Service, KindOf(party)), 0);
            }
        }
    }

    /// <summary>All grains of a type keep a state in the same storage.</summary>
    public static string KindOf(string party) => party.Split('/') is [var type, _, var state] ? $"{type}/{state}" : "";

    public async Task ReadAsync(IEnumerable<ExportLine> lines, TransactionReader reader, CancellationToken stop)
    {
        await foreach (var (state, outline) in reader.ReadAllAsync(
            FoundState.ReadAllAsync(lines.Where(Wants), stop), stop))
        {
            var (service, party) = NameOf(state.Key)!.Value;
            _found.GetValueOrDefault((service, party))?.Add(outline);
            _ = outline is not null && _covered.Add((service, KindOf(party)));
        }
    }

    /// <param name="file">The header, as it is after the last line.</param>
    /// <param name="service">The service of the participant.</param>
    /// <param name="party">The coordinator; null if it is not known.</param>
    public CoordinatorEvidence Describe(ExportHeader file, string service, string? party) => new(
        party is null ? [] : _found[(service, party)],
        ShowsAbsence: party is not null
            && file is { Kind: ExportKind.Backup or ExportKind.Export, Prefix: "" }
            && _covered.Contains((service, KindOf(party)))
            && !_movingServices.Contains(service),
        file.OneMoment);

    private bool Wants(ExportLine line)
    {
        var key = line.Owner.Text;
        if (StoredKinds.Moves.Has(key) && line.Value is { } value
            && MoveRecord.Decode(line.Owner, value) is { Stage: < MoveStage.Done } move)
        {
            _movingServices.Add(move.Subject.Service);
        }

        return FoundState.MayBeAt(key) && NameOf(key) is var (service, party)
            && (_found.ContainsKey((service, party))
                || (!line.IsOfPart && _samples.ContainsKey((service, KindOf(party)))
                    && _samples[(service, KindOf(party))]++ < SamplesMax));
    }

    /// <summary>It needs no value, because an unreadable line must count too.</summary>
    private (string Service, string Party)? NameOf(string key)
    {
        if (!GrainStateKey.IsHashed(key))
        {
            return GrainStateKey.TryParse(key, out var name)
                ? (name.Service, TransactionOutline.PartyOf(name.Grain, name.State))
                : null;
        }

        var prefix = key[..key.IndexOf('/', StringComparison.Ordinal)];
        if (!_hashed.TryGetValue(prefix, out var keys))
        {
            _hashed[prefix] = keys =
                _found.Keys.ToDictionary(one => TransactionOutline.KeyOf(prefix, one.Service, one.Party).Text);
        }

        return keys.TryGetValue(key, out var wanted) ? wanted : null;
    }
}
