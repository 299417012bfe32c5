using System.Text;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Storage;

/// <summary>What a cluster and its backup show about the grains that a text may mean. It changes nothing.</summary>
internal sealed class GrainEvidence
{
    private const int SamplesMax = 250;

    private readonly HashSet<(string Service, GrainType Type)> _withText = [];
    private readonly HashSet<(string Service, GrainType Type)> _withIntegers = [];
    private readonly HashSet<GrainSelector> _withNamedGrain = [];
    private DeclaredKeys _declared = new([]);
    private bool _isRead;

    /// <summary>True if a type that the text spells has such a grain, so that similar types do not count.</summary>
    public bool HasNamedGrain(GrainSelector selector) => _withNamedGrain.Contains(selector);

    public KeyForm KindOf(string service, GrainType type) => _declared.KindOf(service, type) switch
    {
        KeyForm.Unknown when _withText.Contains((service, type)) =>
            _withIntegers.Contains((service, type)) ? KeyForm.Mixed : KeyForm.ProbablyText,
        var declared => declared,
    };

    /// <summary>Learns what silos have recorded, from the cluster or a backup.</summary>
    public void Declare(DeclaredKeys? keys) => _declared = keys ?? _declared;

    /// <summary>Learns from the key of a stored grain.</summary>
    public void Observe(GrainOwner owner)
    {
        // A cut name has no key, and a slash in the name of a journal may belong to its type.
        if (owner.Key is ""
            || (owner.Kind is JournalKind && owner.Key.Contains('/', StringComparison.Ordinal)))
        {
            return;
        }

        if (!GrainSpellings.IsWrittenInteger(owner.Key))
        {
            _withText.Add((owner.Service, owner.Id.Type));
        }
        else if (owner.Key.Split('+')[0].Any(char.IsAsciiLetter))
        {
            SuspectIntegers(owner.Service, owner.Id.Type);
        }
    }

    /// <summary>From now on, a key that is no integer may be a leftover of the type, and proves nothing.</summary>
    public void SuspectIntegers(string service, GrainType type) => _withIntegers.Add((service, type));

    /// <summary>Reads only once, so that the steps of one command cannot mean different grains.</summary>
    public async Task ReadAsync(
        IRegisterClient registers, List<GrainSelector> selectors, List<StoredService> services, CancellationToken stop)
    {
        if (_isRead)
        {
            return;
        }

        if (selectors.Exists(static one => one.HasNumber) && registers.Find<RegisterClient>() is { } client)
        {
            Declare((await DeclaredKeys.In(client).ReadAsync(stop)).Value);
        }

        var sampled = new HashSet<(string, GrainType)>();
        foreach (var (selector, service) in from one in selectors from service in services select (one, service))
        {
            var grains = selector.ListCandidates(service.Id, service.Types)
                .Where(grain => service.Types.Contains(grain.Type)).ToList();
            foreach (var type in grains.Select(static grain => grain.Type).Distinct()
                .Where(type => selector.HasNumber && KindOf(service.Id, type) == KeyForm.Unknown)
                .Where(type => sampled.Add((service.Id, type))))
            {
                await SampleAsync(registers, GrainKeys.PrefixesOf(service, type), stop);
            }

            foreach (var grain in grains.DistinctBy(static grain => grain.Type).Count() > 1 ? grains : [])
            {
                if (selector.Names(grain) && await HasDataAsync(registers, service, grain, stop))
                {
                    _withNamedGrain.Add(selector);
                }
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
            .AnyAsync(one => keys.IsNamedIn(one.Key.Text), stop);
    }

    /// <summary>Looks at the first keys, at hexadecimal ones with a letter, and at those behind these.</summary>
    private async Task SampleAsync(IRegisterClient registers, IEnumerable<string> prefixes, CancellationToken stop)
    {
        foreach (var prefix in prefixes.Where(static one => Encoding.UTF8.GetByteCount(one) < RegisterKey.BytesMax))
        {
            var first = new ListQuery(prefix) { Limit = SamplesMax };
            foreach (var query in "@G".Select(start => first with { After = new($"{prefix}{start}") }).Append(first))
            {
                var page = await registers.ListAsync(query, stop);
                page.Registers.Select(static one => GrainOwner.Of(one.Key.Text, default)).OfType<GrainOwner>()
                    .ToList().ForEach(Observe);
            }
        }
    }
}
