using CasPaxos.Roots;

namespace CasPaxos.Registers.Maintenance;

/// <summary>What a reading of a whole export has found. It needs no cluster.</summary>
internal sealed class ExportSurvey
{
    /// <summary>Leaves far more room than a restore, so that an import cannot spoil the backups of a cluster.</summary>
    public const long ImportedMax = ExportReader.VersionMax / 2;

    private const int NamedMax = 100;

    private readonly List<UnreadableRegister> _unreadable = [];
    private readonly Dictionary<(Guid Id, long Block), ulong> _parts = []; // A bit for each of 64 indexes.
    private readonly Dictionary<RegisterKey, Manifest> _torn = [];
    private readonly HashSet<RegisterKey> _gaps = [];

    /// <param name="file">A stream that can seek.</param>
    /// <param name="wants">Selects the registers that are of interest; null for all.</param>
    /// <param name="logs">Null to leave logs unchecked.</param>
    /// <param name="cancellationToken">Stops reading.</param>
    /// <exception cref="InvalidDataException">The file is damaged, or not complete.</exception>
    public ExportSurvey(
        Stream file, Func<RegisterKey, bool>? wants, ILogSurvey? logs, CancellationToken cancellationToken)
    {
        Logs = logs;
        using var reader = new ExportReader(file);
        VersionMax = reader.Header.RequireWhole().VersionFloor;
        while (reader.Read() is { } line)
        {
            cancellationToken.ThrowIfCancellationRequested();

            // Callers can make a token up. No lock has given one that is impossibly high.
            var token = line.Fence is null ? 0 : FencingToken.Parse(line.Fence).Number;
            VersionMax = Math.Max(VersionMax, Math.Max(line.Version ?? 0, token <= ImportedMax ? token : 0));
            Add(line, wants ?? (static _ => true));
        }

        foreach (var (key, _) in _torn.Where(root => HasAll(root.Value)).ToList())
        {
            _torn.Remove(key); // Its key comes before those of parts.
        }

        _torn.Keys.ToList().ForEach(key => AddUnreadable(key, "The file lacks some of its parts."));
        (Header, Trailer) = (reader.Header, reader.Tally.Trailer);
    }

    /// <summary>Knows the format of logs; null if they were not checked.</summary>
    public ILogSurvey? Logs { get; }

    public ExportHeader Header { get; }

    public ExportTrailer Trailer { get; }

    /// <summary>The greatest version or token of all registers.</summary>
    public long VersionMax { get; }

    /// <summary>The number of wanted lines.</summary>
    public long Wanted { get; private set; }

    /// <summary>The least that they take on a disk. Values that will be compressed do not count.</summary>
    public long WantedBytes { get; private set; }

    /// <summary>The largest wanted value in one piece.</summary>
    public (string? Key, int Bytes) Largest { get; private set; }

    /// <summary>The number of wanted registers that the file cannot bring back.</summary>
    public long UnreadableCount { get; private set; }

    /// <summary>The first of them.</summary>
    public IReadOnlyList<UnreadableRegister> Unreadable => _unreadable;

    /// <summary>True if a wanted line has a root or a part.</summary>
    public bool HasRoots { get; private set; }

    /// <summary>True for a large value whose parts are not all in the file.</summary>
    public bool IsTorn(RegisterKey key) => _torn.ContainsKey(key);

    /// <summary>True for a log whose parts are not all in the file. The rest of it is still of use.</summary>
    public bool HasGap(RegisterKey key) => _gaps.Contains(key);

    private void Add(ExportLine line, Func<RegisterKey, bool> wants)
    {
        var key = new RegisterKey(line.Key!);
        if (!wants(line.IsOfPart ? line.Owner : key))
        {
            return;
        }

        Wanted++;
        WantedBytes += key.Text.Length + (line.StoredCompressed ? 0 : line.Bytes);
        HasRoots |= line.IsOfPart || Root.IsRoot(line.Value.GetValueOrDefault().Span);

        // A state that has fitted a limit only by its compression has done so without its mark of expiry.
        var inline = line.Value.GetValueOrDefault();
        var bytes = (line.StoredCompressed ? ExpiryMark.SkipHead(inline) : inline).Length;
        if (bytes > Largest.Bytes)
        {
            Largest = (line.Key, bytes);
        }

        if (line.Unreadable is { } problem)
        {
            AddUnreadable(key, problem);
        }
        else if (PartKeys.TryParse(key, out var part, out _))
        {
            _parts[(part.Id, part.Index / 64)] = BitsOf(part) | BitOf(part);
            Logs?.AddPart(line.Owner, part, line.Part.GetValueOrDefault());
        }
        else if (line.Value is { } value && RootImport.ManifestOf(value) is { } manifest && !HasAll(manifest))
        {
            _torn[key] = manifest;
        }
        else if (Logs?.FindGap(key, line.Value.GetValueOrDefault(), HasAll) is { } gap)
        {
            _gaps.Add(key);
            AddUnreadable(key, gap);
        }
    }

    private static ulong BitOf(PartId part) => 1UL << (int)(part.Index % 64);

    private ulong BitsOf(PartId part) => _parts.GetValueOrDefault((part.Id, part.Index / 64));

    private bool HasAll(Manifest manifest) => Enumerable.Range(0, manifest.Count)
        .Select(number => manifest.Chunk(number).Part).All(part => (BitsOf(part) & BitOf(part)) != 0);

    private void AddUnreadable(RegisterKey key, string problem)
    {
        if (UnreadableCount++ < NamedMax)
        {
            _unreadable.Add(new UnreadableRegister(key, problem));
        }
    }
}
