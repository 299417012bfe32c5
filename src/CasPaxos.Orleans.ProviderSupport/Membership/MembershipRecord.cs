using System.Collections.Immutable;
using System.IO.Compression;
using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization;
using CasPaxos.Changes;
using Orleans.Configuration;
using static System.FormattableString;

namespace CasPaxos.Orleans;

/// <summary>
/// The stored membership table. It is one value, so that a row and the version of the table change together.
/// </summary>
/// <param name="Format">The version of the encoding; see <see cref="UsesOrleansDirectory"/>.</param>
/// <param name="Version">The table's version. It rises with every insert and update.</param>
/// <param name="Rows">The silos, including dead ones, in the order of their insertion.</param>
internal sealed record MembershipRecord(int Format, int Version, ImmutableArray<MembershipRow> Rows)
{
    /// <summary>The newest encoding that this code reads.</summary>
    public const int FormatNow = 2;

    private const int FormatFirst = 1;

    /// <summary>The table of a cluster that no silo has joined.</summary>
    public static readonly MembershipRecord Empty = new(FormatFirst, 0, []);

    /// <summary>
    /// A table of up to this size is stored as JSON, which any tool can show. A larger one is compressed, to about an
    /// eighth, since every silo reads it after each change.
    /// </summary>
    private const int ReadableBytesMax = 16 * 1024;

    /// <summary>The most bytes of a table as JSON: enough for about 50,000 silos, including dead ones.</summary>
    internal const int JsonBytesMax = 16 * 1024 * 1024;

    /// <summary>The first byte of a compressed table. No JSON text begins with it.</summary>
    private const byte Compressed = 1;

    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web)
    {
        Converters = { new JsonStringEnumConverter() },
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
        TypeInfoResolver = FormattedJson.Resolver,
    };

    /// <summary>Where clients can connect, with the number of each silo's zone.</summary>
    [JsonIgnore]
    public List<(Uri Uri, int Zone)> Gateways =>
    [
        .. from row in Rows
           where row is { Status: SiloStatus.Active, ProxyPort: > 0 }
           let silo = row.Address
           let gateway = SiloAddress.New(silo.Endpoint.Address, row.ProxyPort, silo.Generation)
           select (gateway.ToGatewayUri(), row.FaultZone),
    ];

    /// <summary>
    /// True if the nodes of this cluster use Orleans' own grain directory. Only this sets format 2 apart from format 1.
    /// Silos of protocol 3 always use the directory in registers, and must refuse such a table.
    /// </summary>
    [JsonIgnore]
    public bool UsesOrleansDirectory => Format != FormatFirst;

    /// <summary>The silos that may have activations, or may get some.</summary>
    [JsonIgnore]
    public IEnumerable<MembershipRow> Living => Rows.Where(static row => row.Status != SiloStatus.Dead);

    /// <summary>
    /// Returns the table with the directory of a silo that joins. Null if living silos have the other one, because a
    /// grain would then be activated twice.
    /// </summary>
    public MembershipRecord? Admit(bool usesOrleansDirectory) =>
        usesOrleansDirectory == UsesOrleansDirectory ? this
        : Living.Any() ? null
        : this with { Format = usesOrleansDirectory ? FormatNow : FormatFirst };

    /// <summary>
    /// Returns what a restore keeps of a register: of a table its version and its directory, without the silos. Null
    /// for any other register.
    /// </summary>
    public static MembershipRecord? KeepInRestore(RegisterKey key, ReadOnlyMemory<byte> value)
    {
        try
        {
            return MembershipKeys.IsTable(key) ? Decode(key, value) with { Rows = [] } : null;
        }
        catch (InvalidDataException)
        {
            return null; // Silos would refuse it.
        }
    }

    /// <summary>The row of a silo; null if it has none.</summary>
    public MembershipRow? Find(SiloAddress silo)
    {
        var name = silo.ToParsableString();
        return Rows.FirstOrDefault(row => row.Silo == name);
    }

    /// <summary>Returns the table with a row for a new silo.</summary>
    public MembershipRecord Insert(MembershipEntry entry, int version) =>
        this with { Version = version, Rows = Rows.Add(MembershipRow.From(entry, version)) };

    /// <summary>Returns the table with a new row in place of a silo's old one.</summary>
    public MembershipRecord Update(MembershipRow row, MembershipEntry entry, int version, long aliveSeen) =>
        this with { Version = version, Rows = Rows.Replace(row, MembershipRow.From(entry, version, aliveSeen)) };

    /// <summary>Encodes the table for its register.</summary>
    /// <exception cref="OrleansException">The table is too large.</exception>
    public byte[] Encode()
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(this, Json);
        ThrowIfOver(JsonBytesMax, json.Length);
        if (json.Length <= ReadableBytesMax)
        {
            return json;
        }

        using var bytes = new MemoryStream();
        bytes.WriteByte(Compressed);
        using (var brotli = new BrotliStream(bytes, CompressionLevel.Fastest, leaveOpen: true))
        {
            brotli.Write(json);
        }

        ThrowIfOver(ChangeCatalog.PayloadBytesDefault, (int)bytes.Length);
        return bytes.ToArray();
    }

    /// <summary>Decodes the value of a register.</summary>
    /// <exception cref="InvalidDataException">
    /// The value is not a membership table, has an unknown format, or has invalid contents.
    /// </exception>
    public static MembershipRecord Decode(RegisterKey key, Snapshot snapshot) =>
        snapshot.Exists ? Decode(key, snapshot.Payload) : Empty;

    private static MembershipRecord Decode(RegisterKey key, ReadOnlyMemory<byte> value)
    {
        var record = FormattedJson.Decode<MembershipRecord>(
            key, "membership table", FormatNow, Json, () => Unpack(value), older: FormatFirst);
        return record.FindProblem() is { } problem ? throw Refused(key, problem) : record;
    }

    /// <summary>Creates the exception for an invalid table.</summary>
    public static InvalidDataException Refused(RegisterKey key, string problem) => new(
        $"Register '{key}' contains an invalid membership table: {problem}. " +
        "The table is neither used nor changed.");

    /// <summary>Returns what is wrong with the table; null if nothing is.</summary>
    private string? FindProblem()
    {
        if (Version < 0 || Rows.IsDefault)
        {
            return Rows.IsDefault ? "it has no rows" : Invariant($"it has version {Version}");
        }

        var silos = new HashSet<string>();
        foreach (var row in Rows)
        {
            if (row is null)
            {
                return "one of its rows is null";
            }

            var problem = row.FindProblem() ?? (silos.Add(row.Silo) ? null : "it has two rows")
                ?? (row.WrittenAt <= Version ? null : $"it has version {row.WrittenAt}, but the table has {Version}");
            if (problem is not null)
            {
                return $"silo '{row.Silo}': {problem}";
            }
        }

        return null;
    }

    /// <summary>Returns why the table cannot follow an earlier one; null if it can.</summary>
    /// <param name="seen">A table that was read before this one.</param>
    /// <param name="self">The current silo, unless it has declared itself dead; null for none.</param>
    public string? FindProblemAfter(MembershipRecord seen, SiloAddress? self)
    {
        if (Version < seen.Version)
        {
            return $"it has version {Version}, but had {seen.Version} before";
        }

        var dead = seen.Rows.Where(row => row.Status == SiloStatus.Dead).Select(row => row.Silo).ToHashSet();
        if (Rows.FirstOrDefault(row => row.Status != SiloStatus.Dead && dead.Contains(row.Silo)) is { } risen)
        {
            return $"silo '{risen.Silo}' was dead before, and is {risen.Status} now";
        }

        return self is not null
            && seen.Find(self) is { Status: not SiloStatus.Dead }
            && Rows.All(row => row.Status == SiloStatus.Dead)
                ? "all its silos are dead, but this silo is alive"
                : null;
    }

    private void ThrowIfOver(int most, int bytes)
    {
        if (bytes > most)
        {
            throw new OrleansException(
                $"The membership table with {Rows.Length} silos would have {bytes} bytes, and the limit is {most}. " +
                $"Dead silos are removed after {nameof(ClusterMembershipOptions)}." +
                $"{nameof(ClusterMembershipOptions.DefunctSiloExpiration)}: reduce it.");
        }
    }

    private static ReadOnlyMemory<byte> Unpack(ReadOnlyMemory<byte> payload) =>
        payload.Length > 0 && payload.Span[0] == Compressed ? Decompress(payload[1..]) : payload;

    private static ReadOnlyMemory<byte> Decompress(ReadOnlyMemory<byte> bytes)
    {
        using var brotli = new BrotliStream(new MemoryStream(bytes.ToArray()), CompressionMode.Decompress);
        var json = new MemoryStream();
        var piece = new byte[64 * 1024];
        for (var read = brotli.Read(piece); read > 0; read = brotli.Read(piece))
        {
            json.Write(piece, 0, read);
            if (json.Length > JsonBytesMax)
            {
                throw new FormatException($"it has over {JsonBytesMax} bytes when decompressed.");
            }
        }

        return json.GetBuffer().AsMemory(0, (int)json.Length);
    }
}

/// <summary>One silo of the table. Properties with default values are not written.</summary>
internal sealed record MembershipRow
{
    /// <summary>Address, port and generation.</summary>
    public required string Silo { get; init; }

    public SiloStatus Status { get; init; }

    /// <summary>The version of the table that wrote this row. It is the row's ETag.</summary>
    public required int WrittenAt { get; init; }

    public int ProxyPort { get; init; }

    public string? HostName { get; init; }

    public string? SiloName { get; init; }

    public string? RoleName { get; init; }

    public int UpdateZone { get; init; }

    public int FaultZone { get; init; }

    public DateTime StartTime { get; init; }

    public DateTime AliveTime { get; init; }

    /// <summary>The version of the latest heartbeat that the writer of this row had seen; 0 for none.</summary>
    public long AliveSeen { get; init; }

    /// <summary>The votes against the silo; null if there was never any.</summary>
    public ImmutableArray<Suspicion>? Suspicions { get; init; }

    [JsonIgnore]
    public string ETag => WrittenAt.ToString(System.Globalization.CultureInfo.InvariantCulture);

    [JsonIgnore]
    public SiloAddress Address => SiloAddress.FromParsableString(Silo);

    /// <summary>Returns what is wrong with the row; null if nothing is.</summary>
    public string? FindProblem() =>
        !IsAddress(Silo) ? "this is not the address of a silo"
        : !Enum.IsDefined(Status) ? $"its status {Status} is invalid"
        : WrittenAt < 0 ? Invariant($"it has version {WrittenAt}")
        : ProxyPort is < 0 or > IPEndPoint.MaxPort ? $"its port {ProxyPort} is invalid"
        : (Suspicions ?? []).Any(each => !IsAddress(each?.By)) ? "a vote against it has no valid silo address"
        : null;

    private static bool IsAddress(string? text)
    {
        try
        {
            return text is not null && SiloAddress.FromParsableString(text).ToParsableString() == text;
        }
        catch (Exception failure) when (failure is FormatException or ArgumentException or IndexOutOfRangeException
            or OverflowException)
        {
            return false;
        }
    }

    /// <summary>The latest time in this row: of the start, the heartbeat or a vote against the silo.</summary>
    [JsonIgnore]
    public DateTime UpdateTime =>
        ((DateTime[])[StartTime, AliveTime, .. (Suspicions ?? []).Select(suspicion => suspicion.At)]).Max();

    public static MembershipRow From(MembershipEntry entry, int version, long aliveSeen = 0) => new()
    {
        Silo = entry.SiloAddress.ToParsableString(),
        Status = entry.Status,
        WrittenAt = version,
        ProxyPort = entry.ProxyPort,
        HostName = entry.HostName,
        SiloName = entry.SiloName,
        RoleName = entry.RoleName,
        UpdateZone = entry.UpdateZone,
        FaultZone = entry.FaultZone,
        StartTime = entry.StartTime,
        AliveTime = entry.IAmAliveTime,
        AliveSeen = aliveSeen,
        Suspicions = entry.SuspectTimes is { } suspects
            ? [.. suspects.Select(suspect => new Suspicion(suspect.Item1.ToParsableString(), suspect.Item2))]
            : null,
    };

    /// <summary>
    /// Returns the time of the silo's last heartbeat. A heartbeat after this row counts even if its time is earlier,
    /// since the silo's clock may have been set back. Otherwise the later of the two times counts: a vote against the
    /// silo writes the time that the voter has read, which may be older.
    /// </summary>
    /// <param name="version">The version of the latest heartbeat; 0 if there is none.</param>
    /// <param name="time">Its time.</param>
    public DateTime AliveTimeAfter(long version, DateTime time) =>
        version > AliveSeen || time > AliveTime ? time : AliveTime;

    /// <summary>Converts the row to Orleans' type.</summary>
    /// <param name="alive">The time of the silo's last heartbeat.</param>
    public MembershipEntry ToEntry(DateTime alive) => new()
    {
        SiloAddress = Address,
        Status = Status,
        ProxyPort = ProxyPort,
        HostName = HostName ?? "", // It is missing if Orleans had none, but Orleans requires a value.
        SiloName = SiloName ?? "",
        RoleName = RoleName,
        UpdateZone = UpdateZone,
        FaultZone = FaultZone,
        StartTime = StartTime,
        IAmAliveTime = alive,
        SuspectTimes = Suspicions is { } suspicions
            ? [.. suspicions.Select(each => Tuple.Create(SiloAddress.FromParsableString(each.By), each.At))]
            : null,
    };
}

/// <summary>A vote against a silo.</summary>
/// <param name="By">Address, port and generation of the voting silo.</param>
/// <param name="At">The time of the vote.</param>
internal sealed record Suspicion(string By, DateTime At);
