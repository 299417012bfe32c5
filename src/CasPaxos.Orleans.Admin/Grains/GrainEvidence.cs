using System.Text;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Storage;

/// <summary>What a cluster and its backup show about the grains that a text may mean. It changes nothing.</summary>
internal sealed class GrainEvidence
{
    private const int SamplesMax = 250;

    private readonly HashSet<(string Service, GrainType Type)> _withText = [];
    private DeclaredKeys _declared = new([]);
    private bool _isRead;

    /// <summary>True if a type that the text spells has such a grain, so that similar types do not count.</summary>
    public bool HasNamedGrain { get; private set; }

    public KeyForm KindOf(string service, GrainType type) => _declared.KindOf(service, type) switch
    {
        KeyForm.Unknown when _withText.Contains((service, type)) => KeyForm.ProbablyText,
        var declared => declared,
    };

    /// <summary>Learns from the key of a stored grain.</summary>
    public void Observe(GrainOwner owner)
    {
        // A cut name has no key, and a slash in the name of a journal may belong to its type.
        if (owner.Key is [_, ..] key && !GrainSpellings.IsWrittenInteger(key)
            && !(owner.Kind == GrainKeyKind.Journal && key.Contains('/', StringComparison.Ordinal)))
        {
            _withText.Add((owner.Service, owner.Id.Type));
        }
    }

    /// <summary>Reads only once, so that the steps of one command cannot mean different grains.</summary>
    public async Task ReadAsync(
        IRegisterClient registers, GrainSelector selector, List<StoredService> services, CancellationToken stop)
    {
        if (_isRead)
        {
            return;
        }

        if (selector.HasNumber && registers.Find<RegisterClient>() is { } client)
        {
            _declared = (await DeclaredKeys.In(client).ReadAsync(stop)).Value ?? _declared;
        }

        foreach (var service in services)
        {
            var grains = selector.ListCandidates(service.Id, service.Types)
                .Where(grain => service.Types.Contains(grain.Type)).ToList();
            foreach (var type in grains.Select(static grain => grain.Type).Distinct()
                .Where(type => selector.HasNumber && KindOf(service.Id, type) == KeyForm.Unknown))
            {
                await SampleAsync(registers, GrainKeys.PrefixesOf(service, type), stop);
            }

            foreach (var grain in grains.DistinctBy(static grain => grain.Type).Count() > 1 ? grains : [])
            {
                HasNamedGrain |= selector.Names(grain) && await HasDataAsync(registers, service, grain, stop);
            }
        }

        _isRead = true;
    }

    private static async Task<bool> HasDataAsync(
        IRegisterClient registers, StoredService service, SelectedGrain grain, CancellationToken stop)
    {
        var keys = new GrainKeys(service.Id, grain.Id);
        return grain.Key is null || await keys.PrefixesIn(service).ToAsyncEnumerable()
            .SelectMany(prefix => registers.ListAllAsync(new ListQuery(prefix), stop))
            .AnyAsync(one => keys.KindOf(one.Key.Text) is not (null or GrainKeyKind.Hashed), stop);
    }

    /// <summary>Looks at the first keys, and at those behind all that begin with a hexadecimal digit.</summary>
    private async Task SampleAsync(IRegisterClient registers, IEnumerable<string> prefixes, CancellationToken stop)
    {
        foreach (var prefix in prefixes.Where(static one => Encoding.UTF8.GetByteCount(one) < RegisterKey.BytesMax))
        {
            var first = new ListQuery(prefix) { Limit = SamplesMax };
            foreach (var query in new[] { first, first with { After = new($"{prefix}G") } })
            {
                var page = await registers.ListAsync(query, stop);
                page.Registers.Select(static one => GrainOwner.Of(one.Key.Text, default)).OfType<GrainOwner>()
                    .ToList().ForEach(Observe);
            }
        }
    }
}
