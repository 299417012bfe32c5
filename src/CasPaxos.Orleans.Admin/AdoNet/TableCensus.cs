namespace CasPaxos.Orleans.Admin;

/// <summary>
/// What only all rows together show: a change of the hasher, and grain types that share the name of a state. So an
/// import reads the table once before it writes.
/// </summary>
internal sealed class TableCensus(StateMappings mappings, HasherChoice hashers)
{
    private const int NamedMax = 5;

    /// <summary>For each state, its hashers by the hash that they have given to its name.</summary>
    private readonly Dictionary<(string Service, string State), Dictionary<int, StockHasher>> _hashers = [];

    /// <summary>The same for each mapping. Storages with different hashers may share the table and a name.</summary>
    private readonly Dictionary<(string Service, StateMapping Mapping), Dictionary<int, StockHasher>> _mapped = [];

    private readonly Dictionary<(string Service, StateMapping Mapping), HashSet<PayloadClass>> _classes = [];
    private readonly HashSet<(string State, PayloadClass Class, bool IsMapped)> _payloads = [];
    private readonly HashSet<string> _changedServices = new(StringComparer.Ordinal);

    /// <summary>Only with unchecked hashes can rows that lie far apart belong to one grain.</summary>
    private readonly Dictionary<(string Service, string State, int StateHash, GrainId Grain), int> _rowsOfGrain = [];

    /// <summary>The mappings with a width that have a key such as 1a, which is a number and no word.</summary>
    private readonly HashSet<StateMapping> _hexadecimal = [];

    private long _read;

    /// <summary>The number of rows so far.</summary>
    public long Read => Interlocked.Read(ref _read);

    /// <summary>The states that have rows.</summary>
    public IEnumerable<(string Service, string State)> States => _hashers.Keys;

    /// <summary>The mappings that take rows, with the service of these rows.</summary>
    public IEnumerable<(string Service, StateMapping Mapping)> Used => _classes.Keys;

    /// <summary>The classes that each state has, and whether a mapping takes their rows.</summary>
    public IEnumerable<(string State, PayloadClass Class, bool IsMapped)> Payloads => _payloads;

    public async Task ReadAsync(IAsyncEnumerable<StockRow> rows)
    {
        await foreach (var row in rows)
        {
            Add(row);
        }
    }

    /// <summary>Returns null if the grains of the source see a row.</summary>
    public (RowResult Result, string? Reason)? JudgeHasher(StockRow row, RowOwner? owner)
    {
        var found = owner is not null
            ? _mapped.GetValueOrDefault((row.ServiceId, owner.Mapping))
            : _hashers.GetValueOrDefault((row.ServiceId, row.State));

        // A dry run reads the table of a running application, so there may be new rows.
        return hashers.Judge(row, found?.Values.ToList() ?? [row.Hasher], _changedServices.Contains(row.ServiceId));
    }

    /// <summary>Says why the other rows put the owner of a row in doubt; null if they do not.</summary>
    public string? FindDoubt(StockRow row, RowOwner owner)
    {
        if (_rowsOfGrain.GetValueOrDefault((row.ServiceId, row.State, row.StateHash, owner.Grain!.Value)) > 1)
        {
            return "the table has several rows of this state, with different hashes";
        }

        var mapping = owner.Mapping;
        if (FindNumber(owner) is [_, ..] word && word.Length < mapping.Digits && word.All(char.IsLetter)
            && !_hexadecimal.Contains(mapping))
        {
            return $"its key may be the word '{word}', which the width {mapping.Digits} would pad with zeros. Copy " +
                "the states of this type by their ids, in an online migration";
        }

        if (mapping.Class == StateMapping.AnyClass
            || _classes.GetValueOrDefault((row.ServiceId, mapping)) is not { Count: > 1 } classes)
        {
            return null;
        }

        var names = classes.Select(static one => $"{one}").Order(StringComparer.Ordinal).ToList();
        var example = mapping with { Class = classes.First(static one => one != PayloadClass.None).FullName };
        return $"such rows have {names.Count} classes, and so may belong to several grain types: " +
            $"{string.Join(", ", names.Take(NamedMax))}. Give each class its grain type, in the form " +
            $"{example with { Type = "GRAINTYPE" }}. If all belong to one, write " +
            $"{mapping with { Class = StateMapping.AnyClass }}";
    }

    /// <summary>Returns the classes that are mapped, if a state has rows of others too; otherwise null.</summary>
    public string? FindPart(string state) =>
        mappings.States.Contains(state) && _payloads.Any(one => one.State == state && !one.IsMapped)
            ? string.Join(", ", mappings.All.Where(one => one.State == state).Select(static one => one.Class)
                .Distinct().Order(StringComparer.Ordinal))
            : null;

    /// <summary>Returns a key without its leading zeros, if its mapping has padded it as a number.</summary>
    private static string? FindNumber(RowOwner owner) => owner is { Mapping.Digits: not null, Grain: { } grain }
        && $"{grain.Key}".Split('+')[0] is var number && number.All(char.IsAsciiHexDigit)
        && number.Length == owner.Mapping.Digits
            ? number.TrimStart('0')
            : null;

    private void Add(StockRow row)
    {
        Interlocked.Increment(ref _read);
        _hashers.TryAdd((row.ServiceId, row.State), []);
        var ofState = _hashers[(row.ServiceId, row.State)];
        if (ofState.TryAdd(row.StateHash, row.Hasher) && ofState.Count > 1)
        {
            _changedServices.Add(row.ServiceId);
        }

        var owners = mappings.Match(row);
        if (!row.IsCleared)
        {
            _payloads.Add((row.State, row.Class, IsMapped: owners is [_, ..]));
        }

        if (StateMappings.Choose(owners).Owner is not { } owner)
        {
            return;
        }

        if (FindNumber(owner) is { } number && number.Any(char.IsLetter) && number.Any(char.IsDigit))
        {
            _hexadecimal.Add(owner.Mapping);
        }

        _mapped.TryAdd((row.ServiceId, owner.Mapping), []);
        _mapped[(row.ServiceId, owner.Mapping)].TryAdd(row.StateHash, row.Hasher);
        if (mappings.AnyHash)
        {
            var grain = (row.ServiceId, row.State, row.StateHash, owner.Grain!.Value);
            _rowsOfGrain[grain] = _rowsOfGrain.GetValueOrDefault(grain) + 1;
        }

        if (row.Payload is not null)
        {
            _classes.TryAdd((row.ServiceId, owner.Mapping), []);
            _classes[(row.ServiceId, owner.Mapping)].Add(row.Class);
        }
    }
}
