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
    VisitorRegisters registers, ContinuousSettings backup, IOptions<ClusterOptions> cluster, IServiceProvider services)
{
    private const int EntriesMax = 100;

    /// <summary>1 while a backup is read. Each reading takes a processor, and room in the temporary folder.</summary>
    private int _isReading;

    public static Html Form(Visit visit) => H($"""
        <h2>At an earlier time</h2>
        <form action="history" class="card">{Hidden("type", visit.Query("type"))}{Hidden("id", visit.Query("id"))}
        {Input("Time in UTC, or such as 20m ago", "at", visit.Query("at"))}<button>Show</button></form>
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
            return new Page(visit, $"History of {type}/{id}", H($"{content}{Form(visit)}")) { Section = "Grains" };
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
        var found = await grains.SelectAsync(
            reader.Lines, FileSettlement.ReadingOf(store, choice.Chain, visit.Aborted), SelectAsync, visit.Aborted);
        var shown = (await PastRegisters.ReadAsync(found, EntriesMax, visit.Aborted)).ConvertAll(one => H($"""
            <h2>{NameOf(one.Owner ?? grains.FindOwner(one.Key, default))}</h2>
            {ValueView.Of(System.Text.Encoding.UTF8.GetBytes(string.Join('\n', one.Content)), null)[0].Content}
            """));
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

        static string NameOf(GrainOwner? owner) => $"{owner?.Grain}: {owner?.What}";
    }
}
