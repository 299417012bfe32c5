using CasPaxos.Grpc.Development;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Admin;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Silo;

/// <summary>A cluster of three slots and three silos. It survives the loss of any one of them.</summary>
internal sealed class LocalCluster : IAsyncDisposable
{
    public const int Slots = 3;
    public const string ClusterId = "caspaxos-local";

    private const string Marker = "local-cluster.txt";
    private const string Record = "This folder has the state of 'caspaxos-silo local'. Delete all of it or none.\n";
    private const int SiloPort = 11_111;
    private const int GatewayPort = 30_000;
    private const int HttpPort = 8080;

    private readonly bool _isKept;
    private readonly string _folder;
    private readonly PortFinder _ports = new();
    private readonly ILocalStores _stores;
    private readonly List<LocalSilo> _silos = [];
    private readonly List<int> _gateways = [];
    private DevelopmentFolder? _place;
    private LocalAnnouncement? _announcement;

    /// <param name="postgres">The folder with PostgreSQL's programs; null if the silos carry the stores.</param>
    /// <param name="data">The folder where the data is kept; null for a temporary one.</param>
    public LocalCluster(string? postgres, DirectoryInfo? data)
    {
        _isKept = data is not null;
        _folder = data?.FullName ?? Path.Combine(Path.GetTempPath(), $"caspaxos-local-{Guid.NewGuid():n}");
        _stores = postgres is null
            ? new LocalNodes(_folder, _ports)
            : new LocalServers(postgres, _folder, _ports);
    }

    private string TokenFile => Path.Combine(_folder, "token");

    /// <summary>In PowerShell 5, curl is another command.</summary>
    private static string Curl => OperatingSystem.IsWindows() ? "curl.exe" : "curl";

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        using var turn = await PortFinder.TakeTurnAsync(cancellationToken);
        var place = _place = DevelopmentFolder.Take(_folder, Marker, _stores.Files, earlierTrace: LogOf(slot: 0));
        place.CheckStores();
        Task InitializeOnceAsync(Func<Task> initialize) => place.InitializeOnceAsync(initialize, Record);
        var token = await LocalSecret.FindAsync(TokenFile, cancellationToken);
        await _stores.StartAsync(InitializeOnceAsync, cancellationToken);
        for (var slot = 0; slot < Slots; slot++)
        {
            _silos.Add(StartSilo(slot, token));
        }

        using var start = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task[] steps =
        [
            _stores.InitializeAsync(InitializeOnceAsync, start.Token),
            .. _silos.Select(silo => silo.WaitUntilReadyAsync(start.Token)),
        ];
        try
        {
            await foreach (var step in Task.WhenEach(steps))
            {
                await step; // The first failure cancels the other steps.
            }
        }
        finally
        {
            await start.CancelAsync();
        }

        _announcement = LocalAnnouncement.Make(
            ContextFile.FindPath(Environment.GetEnvironmentVariable),
            LocalContext.OfThisProcess(
                ClusterId,
                ClusterId,
                [.. _gateways.Select(port => $"127.0.0.1:{port}")],
                [.. _silos.Select(silo => silo.HttpUrl.ToString())],
                token) with { Slots = _stores.Slots },
            TokenFile);
    }

    public string Describe() => string.Join(
        Environment.NewLine,
        [
            .. _silos.Select((silo, slot) =>
                $"Replica {slot}: HTTP {silo.HttpUrl}  gateway 127.0.0.1:{_gateways[slot]}  " +
                $"{_stores.Describe(slot)}  process {silo.Id}"),
            $"Orleans cluster id and service id: {ClusterId}. Data and logs: {_folder}" +
                (_isKept ? ", kept." : ", removed at the end."),
            _announcement?.Text ?? "",
            $"The silos require a token, which is in {TokenFile}. " +
                (OperatingSystem.IsWindows() ? "Try in PowerShell:" : "Try:"),
            OperatingSystem.IsWindows()
                ? $"  $AUTH = 'Authorization: Bearer ' + (Get-Content {WindowsWords.Quote(TokenFile, true)})"
                : $"  export AUTH=\"Authorization: Bearer $(cat {ShellText.Quote(TokenFile)})\"",
            $"  {Curl} -H \"$AUTH\" -X PUT --data hello {_silos[0].HttpUrl}registers/greeting",
            $"  {Curl} -H \"$AUTH\" -i {_silos[1].HttpUrl}registers/greeting",
            $"Console: {_silos[0].HttpUrl}console  (sign in with the token)",
        ]);

    /// <summary>Reports each silo that ends, until the token is cancelled.</summary>
    public async Task WatchAsync(Action<string> tell, CancellationToken cancellationToken)
    {
        await foreach (var end in Task.WhenEach(_silos.Select(silo => silo.WaitForEndAsync(cancellationToken))))
        {
            tell(await end);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _announcement?.Withdraw(); // First, so that clients find no cluster that is about to stop.
        await Task.WhenAll(_silos.Select(silo => silo.StopAsync()));
        _silos.ForEach(silo => silo.Dispose());
        await _stores.DisposeAsync();
        _place?.Dispose();
        if (!_isKept && Directory.Exists(_folder))
        {
            BusyFiles.DeleteFolder(_folder);
        }
    }

    private static string LogOf(int slot) => $"silo-{slot}.log";

    private LocalSilo StartSilo(int slot, string token)
    {
        _gateways.Add(_ports.Next(GatewayPort));
        var url = new Uri($"http://127.0.0.1:{_ports.Next(HttpPort)}");
        var settings = new Dictionary<string, string>(_stores.SettingsOf(slot))
        {
            ["Silo:Name"] = $"local-{slot}",
            ["Silo:SiloPort"] = $"{_ports.Next(SiloPort)}",
            ["Silo:GatewayPort"] = $"{_gateways[slot]}",
            ["Silo:HttpUrl"] = url.ToString(),
            ["Silo:ClusterId"] = ClusterId,
            ["Silo:ServiceId"] = ClusterId,
            ["Silo:Console"] = "true",
            ["Silo:DrainTime"] = "00:00:00",
            ["CasPaxos:Access:0:Name"] = "local",
            ["CasPaxos:Access:0:Token"] = token,
            ["CasPaxos:Access:0:Rights"] = "Read, Write, Admin",
            [$"Logging:LogLevel:{AuditLog.Category}"] = "Warning", // Otherwise each change would be logged.
        };
        return LocalSilo.Start(Path.Combine(_folder, LogOf(slot)), url, settings);
    }
}
