namespace CasPaxos.Registers.Maintenance;

/// <summary>What a reading of a whole export has found. It needs no cluster.</summary>
internal sealed class ExportSurvey
{
    /// <summary>Leaves far more room than a restore, so that an import cannot spoil the backups of a cluster.</summary>
    public const long ImportedMax = ExportReader.VersionMax / 2;

    private const int NamedMax = 100;

    private readonly List<UnreadableRegister> _unreadable = [];

    /// <param name="file">A stream that can seek.</param>
    /// <param name="wants">Selects the registers that are of interest; null for all.</param>
    /// <param name="cancellationToken">Stops reading.</param>
    /// <exception cref="InvalidDataException">The file is damaged, or not complete.</exception>
    public ExportSurvey(Stream file, Func<RegisterKey, bool>? wants, CancellationToken cancellationToken)
    {
        using var reader = new ExportReader(file);
        VersionMax = reader.Header.VersionFloor;
        while (reader.Read() is { } line)
        {
            cancellationToken.ThrowIfCancellationRequested();

            // Callers can make a token up. No lock has given one that is impossibly high.
            var token = line.Fence is null ? 0 : FencingToken.Parse(line.Fence).Number;
            VersionMax = Math.Max(VersionMax, Math.Max(line.Version ?? 0, token <= ImportedMax ? token : 0));
            Add(line, wants ?? (static _ => true));
        }

        (Header, Trailer) = (reader.Header, reader.Tally.Trailer);
    }

    public ExportHeader Header { get; }

    public ExportTrailer Trailer { get; }

    /// <summary>The greatest version or token of all registers.</summary>
    public long VersionMax { get; }

    /// <summary>The number of wanted lines.</summary>
    public long Wanted { get; private set; }

    /// <summary>The largest wanted value in one piece.</summary>
    public (string? Key, int Bytes) Largest { get; private set; }

    /// <summary>The number of wanted registers that the file cannot bring back.</summary>
    public long UnreadableCount { get; private set; }

    /// <summary>The first of them.</summary>
    public IReadOnlyList<UnreadableRegister> Unreadable => _unreadable;

    private void Add(ExportLine line, Func<RegisterKey, bool> wants)
    {
        var key = new RegisterKey(line.Key!);
        if (!wants(key))
        {
            return;
        }

        Wanted++;
        Largest = line.Value is { Length: var bytes } && bytes > Largest.Bytes ? (line.Key, bytes) : Largest;
        if (line.Unreadable is { } problem && UnreadableCount++ < NamedMax)
        {
            _unreadable.Add(new UnreadableRegister(key, problem));
        }
    }
}
