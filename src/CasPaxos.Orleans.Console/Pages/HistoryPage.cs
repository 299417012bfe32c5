using CasPaxos.Logs;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Backups;
using CasPaxos.Orleans.PointInTime;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using static CasPaxos.Orleans.Web.Html;
using static CasPaxos.Orleans.Web.Parts;

namespace CasPaxos.Orleans.Web.Pages;

/// <summary>Shows what a grain had stored at an earlier time, from the continuous backup. It changes nothing.</summary>
internal sealed class HistoryPage(
    VisitorRegisters registers,
    LogView logs,
    ContinuousSettings backup,
    IOptions<ClusterOptions> cluster,
    IServiceProvider services)
{
    private const int EntriesMax = 100;

    /// <summary>1 while a backup is read. Each reading takes a processor, and room in the temporary folder.</summary>
    private int _isReading;

    public static Html Form(Visit visit) => H($"""
        <h2>At an earlier time</h2>
        <form action="history" class="card">
        {Hidden("type", PrintedKey.Reveal(visit.Query("type")))}{Hidden("id", PrintedKey.Reveal(visit.Query("id")))}
        {SearchInput("Time in UTC, or such as 20m ago", "at", visit.Query("at"))}<button>Show</button></form>
        """);

    public async Task<IResult> ShowAsync(Visit visit)
    {
        visit.Caller.Demand(AccessRights.Admin);
        var (type, id) = (visit.Query("type"), visit.Query("id"));
        if (!backup.IsOn || type is "" || id is "")
        {
            throw new ArgumentException(
                "This page needs the setting CasPaxos:ContinuousBackup, and the type and the id of a grain.");
        }

        var time = MomentText.Read(visit.Query("at"), TimeProvider.System.GetUtcNow(), TimeZoneInfo.Utc);
        if (Interlocked.Exchange(ref _isReading, 1) == 1)
        {
            throw new InvalidOperationException("This silo is reading the backup for another request. Try again soon.");
        }

        try
        {
            var grains = new UndoTarget(GrainSearch.ReadSelector(visit, services), cluster.Value.ServiceId);
            var content = await ReadAsync(visit, grains, time);
            var title = $"History of {Name($"{type}/{id}")}";
            return new Page(visit, title, H($"{content}{Form(visit)}")) { Section = "Grains" };
        }
        catch (Exception failure) when (failure is IOException or LogException)
        {
            throw new InvalidOperationException($"The backup cannot be read. {failure.Message}", failure);
        }
        finally
        {
            Volatile.Write(ref _isReading, 0);
        }
    }

    private async Task<Html> ReadAsync(Visit visit, UndoTarget grains, DateTimeOffset? time)
    {
        var place = backup.Place;
        using var store = new ChainStore(place.Open()) { Keys = backup.ReadKeys() };
        var choice = await new BackupCatalog(place, await store.ListAsync("", visit.Aborted))
            .ChooseAsync(store, time, registers.Client.Configuration.ClusterId, visit.Aborted);
        using var reader =
            await ChainReader.OpenAsync(store, choice.Chain, new Pace(TimeProvider.System), visit.Aborted);
        grains.Survey(DeclaredKeys.In(reader.Header));
        var found = await grains.SelectAsync(
            reader.Lines, FileSettlement.ReadingOf(store, choice.Chain, visit.Aborted), SelectAsync, visit.Aborted);
        var shown = await ShowAsync(visit, grains, found);
        return H($"""
            {Notice($"This is the backup of {BackupCatalog.Format(choice.Moment)}. Nothing was changed.", isGood: true)}
            {choice.Warnings.Select(static warning => Notice(warning, isGood: false))}
            {(shown.Count > 0 ? H($"{shown}") : H($"<p>The grain had nothing stored at that restore point.</p>"))}
            <p class="hint">The command {Code("caspaxos undo")} brings this back.</p>
            """);

        Task<List<ExportLine>> SelectAsync(IEnumerable<ExportLine> lines) => Task.Factory.StartNew(
            PastRegisters.Select(lines, IsShown).ToList,
            visit.Aborted,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default);

        bool IsShown(string key, ReadOnlyMemory<byte> value)
        {
            visit.Aborted.ThrowIfCancellationRequested();
            return grains.Take(key, value) && registers.MayRead(visit, key);
        }
    }

    private async Task<List<Html>> ShowAsync(Visit visit, UndoTarget grains, List<ExportLine> found)
    {
        var search = await GrainSearch.RunAsync(visit, cluster.Value.ServiceId, services);
        using var spool = new PartSpool(buckets: 1024);
        var shown = new List<Html>();
        foreach (var (line, owner) in PastRegisters.Spool(found, spool, visit.Aborted)
            .Select(line => (Line: line, Owner: grains.FindOwner(line.Key!, line.Value ?? default)!))
            .OrderByDescending(one => IsNamed(one.Owner)))
        {
            var key = new RegisterKey(line.Key!);
            var content = line.Value is { } root && RootImport.IsLog(root)
                ? await logs.ShowAsync(new RegisterCopy(key, root, spool), key, root, EntriesMax, visit.Aborted)
                : ShowText((await PastRegisters.ReadAsync(line, spool, EntriesMax, visit.Aborted)).Content[0]);
            var name = Name($"{owner.Type}/{search.Describe(owner.Id.Type, owner.Key)}");
            shown.Add(H($"<h2>{name}: {owner.What}</h2>{content}"));
        }

        return shown;

        bool IsNamed(GrainOwner owner) => grains.Selectors[0].Names(new(owner.Service, owner.Id.Type, owner.Id.Key));

        static Html ShowText(string text) => ValueView.Of(System.Text.Encoding.UTF8.GetBytes(text), null)[0].Content;
    }
}
