using System.Text;
using CasPaxos.Changes;
using CasPaxos.Registers;
using CasPaxos.Roots;
using Microsoft.AspNetCore.Http;
using static CasPaxos.Orleans.Web.Html;
using static CasPaxos.Orleans.Web.Parts;

namespace CasPaxos.Orleans.Web.Pages;

/// <summary>
/// Edits and deletes a register. Each change is conditional on the state that the admin has reviewed.
/// </summary>
internal sealed class EditPage(VisitorRegisters registers, DetailPage detail)
{
    private const string Changed =
        "Somebody has changed the register, so nothing was saved. Add their change to your text, or save over it.";

    private const string ChangedBefore =
        "The register has changed since this edit began. Review compares your text with its present value.";

    private const string Unchanged = "The register already had this value.";

    /// <summary>
    /// The editor's address has the ETag at which the edit began. On the way back to it, a browser loads the page again
    /// but restores the typed text, which must not get a newer ETag.
    /// </summary>
    public async Task<IResult> ShowAsync(Visit visit)
    {
        registers.DemandWrite(visit, visit.Key);
        var state = await registers.ReadAsync(visit);
        if (visit.Query("etag") is "")
        {
            return Results.Redirect(UrlOf("edit", visit, state.ETag));
        }

        var value = ExpiryMark.SkipHead(state.Payload); // With its head, an edited state would show its former ETag.
        var notice = Notice(state.ETag == Expected(visit) ? null : ChangedBefore, isGood: false);
        return Edit(visit, value, notice);
    }

    /// <summary>Returns from a review to the editor.</summary>
    public Task<IResult> ResumeAsync(Visit visit)
    {
        registers.DemandWrite(visit, visit.Key);
        return Task.FromResult<IResult>(Edit(visit, ReadValue(visit), notice: null));
    }

    public async Task<IResult> ReviewAsync(Visit visit)
    {
        registers.DemandWrite(visit, visit.Key);
        var value = ReadValue(visit);
        registers.Client.Catalog.Validate(new Change.Put(value));
        return Review(visit, await registers.ReadAsync(visit), value);
    }

    public async Task<IResult> SaveAsync(Visit visit)
    {
        var value = ReadValue(visit);
        return await registers.ChangeAsync(visit, visit.Key, new Change.CompareAndSwap(Expected(visit), value)) switch
        {
            Outcome.Applied applied => await detail.ShowAsync(visit, Describe(applied), isPassing: true),

            // The form may have been sent twice.
            Outcome.Refused { Current: { Exists: true } state } when state.Payload.Span.SequenceEqual(value) =>
                await detail.ShowAsync(visit, Notice(Unchanged, isGood: true), isPassing: true),
            Outcome.Refused { Reason: RefusalReason.ETagMismatch } lost => Review(visit, lost.Current, value),
            var failure => Edit(visit, value, Describe(failure)),
        };
    }

    public async Task<IResult> ConfirmDeleteAsync(Visit visit)
    {
        registers.DemandWrite(visit, visit.Key);
        var state = await registers.ReadAsync(visit);
        var buttons = H($"<button>Delete version {state.ETag.Version}</button>{KeyLink(visit.Key, "Cancel")}");
        var form = Form(visit, UrlOf("delete", visit, state.ETag), buttons);
        return !state.Exists ? await detail.ShowAsync(visit, notice: null)
            : Frame(visit, "Delete", H($"{ValueView.Of(state.Payload, null)[0].Content}{form}"));
    }

    public async Task<IResult> DeleteAsync(Visit visit)
    {
        var outcome = await registers.ChangeAsync(visit, visit.Key, new Change.Delete(Expected(visit)));
        return await detail.ShowAsync(visit, Describe(outcome), isPassing: outcome is Outcome.Applied);
    }

    /// <summary>Says exactly what is known about an operation (rule 11).</summary>
    public static Html Describe(Outcome outcome) => Notice(
        outcome switch
        {
            Outcome.Applied { Current.Exists: false } => "Applied. This left the register absent.",
            Outcome.Applied applied => $"Applied. This left the register at version {applied.Current.ETag.Version}.",
            Outcome.Refused { Reason: RefusalReason.Fenced } => $"Refused. {RegisterFencedException.Explanation}",
            Outcome.Refused => "Refused, because somebody has changed the register. Look at it, and decide again.",
            Outcome.Unavailable failure => $"Unavailable. Nothing was changed. {failure.Reason}",
            Outcome.Unknown doubt => $"Unknown. Operation {doubt.Id} may be applied, now or later. {doubt.Reason}",
            Outcome.Faulted fault => $"Failed. Nothing was changed. {fault.Exception.Message}",
        },
        isGood: outcome is Outcome.Applied)!;

    /// <summary>Shows what a value would change, above the form that sends it with the ETag of that state.</summary>
    public static Html Confirmation(Visit visit, string page, Snapshot state, byte[] value, Html buttons) => H($"""
        {Compare(state, value)}{Form(visit, UrlOf(page, visit, state.ETag), H($"""
            {Hidden("value", Convert.ToBase64String(value))}{Hidden("base64", "on")}{buttons}
            """))}
        """);

    public static Page Frame(Visit visit, string title, Html content) =>
        new(visit, title, H($"{KeyLine(visit.Key.Text)}{content}")) { Section = "Registers" };

    public static byte[] ReadValue(Visit visit) => EditedValue.In(visit).ToBytes();

    public static ETag Expected(Visit visit) => ETag.TryParse(visit.Query("etag"), out var etag) ? etag
        : throw new ArgumentException($"'{visit.Query("etag")}' is not an ETag. Open the register again.");

    /// <summary>The editor with what a request has sent, however wrong that is.</summary>
    public static Html SentForm(Visit visit) =>
        H($"{KeyLine(visit.Query("key"))}{Editor(visit, EditedValue.In(visit))}");

    private static Page Edit(Visit visit, ReadOnlyMemory<byte> value, Html? notice) =>
        Frame(visit, "Edit", H($"{notice}{Editor(visit, EditedValue.Of(value))}"));

    private static Html Editor(Visit visit, EditedValue value, Html? otherButton = null) => Form(
        visit,
        Url("review", ("key", visit.Query("key")), ("etag", visit.Query("etag"))),
        H($"""
            {value.ToFields()}<button>Review</button>{otherButton}
            {Link("Cancel", Url("register", ("key", visit.Query("key"))))}
            """));

    private static Page Review(Visit visit, Snapshot state, byte[] value)
    {
        if (state.ETag != Expected(visit))
        {
            return Conflict(visit, state, value);
        }

        var buttons = H($"""
            <button>Save</button><button formaction="{UrlOf("edit", visit, state.ETag)}">Edit again</button>
            {KeyLink(visit.Key, "Cancel")}
            """);
        return Frame(visit, "Review", Confirmation(visit, "save", state, value, buttons));
    }

    /// <summary>The editor keeps the former ETag, because its text may still lack the other change.</summary>
    private static Page Conflict(Visit visit, Snapshot state, byte[] value)
    {
        var save = H($"""<button formaction="{UrlOf("save", visit, state.ETag)}">Save over their change</button>""");
        var stored = ExpiryMark.SkipHead(state.Payload);

        // Text is copied from here, so it has no escapes.
        var theirs = !state.Exists ? H($"<p>They have deleted it.</p>")
            : EditedValue.IsText(stored)
                ? ValueView.Block(Verbatim(ValueView.Cut(Encoding.UTF8.GetString(stored.Span))))
            : ValueView.Of(stored, grainState: null)[0].Content;
        return Frame(visit, "Conflict", H($"""
            {Notice(Changed, isGood: false)}<h2>From their value to yours</h2>{Compare(state, value)}
            {Editor(visit, EditedValue.Of(value), save)}<h2>Their value</h2>{theirs}
            """));
    }

    private static Html Compare(Snapshot state, byte[] value)
    {
        var stored = ExpiryMark.SkipHead(state.Payload);
        var isText = EditedValue.IsText(stored) && EditedValue.IsText(value);
        var texts = EditedValue.HideCrlf(Format(stored), Format(value));
        return H($"""
            {Facts(
                ("Expected ETag", Code(state.ETag)),
                ("Size", $"{stored.Length:N0} → {value.Length:N0} bytes"))}
            {DiffView.Of(texts[0], texts[1])}
            """);

        string Format(ReadOnlyMemory<byte> bytes) =>
            isText ? Encoding.UTF8.GetString(bytes.Span) : Convert.ToBase64String(bytes.Span);
    }

    private static string UrlOf(string page, Visit visit, ETag seen) => Url(page, ("key", visit.Key), ("etag", seen));
}
