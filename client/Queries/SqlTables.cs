using System.Globalization;
using System.Text.Unicode;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Roots;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Client;

/// <summary>The tables that queries see, and the rows that a register has in them.</summary>
internal sealed class SqlTables
{
    public const string Schema = """
        CREATE TABLE registers (key TEXT PRIMARY KEY, version INTEGER, value);
        CREATE TABLE states (key TEXT PRIMARY KEY, service TEXT, grain_type TEXT, grain_key TEXT,
                             state_name TEXT, version INTEGER, state TEXT,
                             integer_key INTEGER, guid_key TEXT, key_extension TEXT, state_version INTEGER);
        """;

    private readonly Statement? _registers;
    private readonly Statement? _states;

    /// <param name="connection">An empty database.</param>
    /// <param name="onlyFor">A query: a table whose name it lacks stays empty. Null to fill both.</param>
    public SqlTables(Connection connection, string? onlyFor)
    {
        connection.Execute(Schema);
        _registers = Prepare("registers", "?, ?, ?");
        _states = Prepare("states", "?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?");

        Statement? Prepare(string table, string values) =>
            onlyFor?.Contains(table, StringComparison.OrdinalIgnoreCase) == false
                ? null
                : connection.Prepare($"INSERT INTO {table} VALUES ({values})");
    }

    public long StatesWithoutJson { get; private set; }

    /// <exception cref="InvalidDataException">The value is a damaged state, or has a newer format.</exception>
    public void Add(RegisterKey key, long version, ReadOnlyMemory<byte> value)
    {
        if (_registers?.Bind(1, key.Text).Bind(2, version) is { } row)
        {
            var plain = PackedState.TryUnpack(key.Text, value.Span, LargeValue.BytesMax) ?? value.Span;
            (!plain.Contains((byte)0) && Utf8.IsValid(plain) ? row.BindText(3, plain) : row.Bind(3, plain)).Run();
        }

        // Each storage chooses its prefix. Outside the usual one, only the value shows that a register is a state.
        var mayBeState = GrainStateRecord.HasKnownHead(value.Span)
            || key.Text.StartsWith(ReservedKeys.Grains, StringComparison.Ordinal);
        if (_states is not null && mayBeState
            && (GrainStateKey.TryParse(key.Text, out _) || GrainStateKey.IsHashed(key.Text))
            && GrainStateRecord.Parse(key, value) is { Cleared: false } record
            && GrainStateKey.TryParse(record.FullName ?? key.Text, out var name))
        {
            AddState(_states.Bind(1, key.Text).Bind(6, version), name, record);
        }
    }

    /// <summary>A stored key does not say of which kind it is, so each reading that fits gets its column.</summary>
    private static void BindTypedKey(Statement row, string key)
    {
        var parts = key.Split('+', 2);
        var culture = CultureInfo.InvariantCulture;
        var isInteger = long.TryParse(parts[0], NumberStyles.AllowHexSpecifier, culture, out var number)
            && number.ToString("X", culture) == parts[0];
        var isGuid = Guid.TryParseExact(parts[0], "N", out var id);
        row.Bind(8, isInteger ? number.ToString(culture) : null) // The column converts it to an integer.
            .Bind(9, isGuid ? id.ToString() : null)
            .Bind(10, isInteger || isGuid ? parts.ElementAtOrDefault(1) : null);
    }

    private void AddState(Statement row, GrainStateName name, GrainStateRecord record)
    {
        var grainKey = $"{name.Grain.Key}";
        row.Bind(2, name.Service).Bind(3, name.Grain.Type.ToString()).Bind(4, grainKey).Bind(5, name.State)
            .Bind(11, record.Version);
        BindTypedKey(row, grainKey);
        if (StateJson.TryConvert(record) is { } json)
        {
            row.BindText(7, CommittedJson.AddMembers(json).Span).Run();
        }
        else
        {
            StatesWithoutJson++;
            row.Bind(7, default(string)).Run();
        }
    }
}
