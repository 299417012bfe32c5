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
        "Somebody has changed the register, so nothing was saved. Below, your value is compared with theirs.";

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
        var isText = IsText(value);
        var notice = Notice(state.ETag == Expected(visit) ? null : ChangedBefore, isGood: false);
        return Edit(visit, Format(value, isText), isText, notice);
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
        try
        {
            var value = ReadValue(visit);
            registers.Client.Catalog.Validate(new Change.Put(value));
            return Review(visit, await registers.ReadAsync(visit), value);
        }
        catch (Exception failure) when (failure is ArgumentException or FormatException or RegisterException)
        {
            var notice = Notice(Sentence(failure), isGood: false);
            return Edit(visit, visit.Field("value"), visit.Field("base64") is "", notice);
        }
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
    public static Html Confirmation(Visit visit, string page, Snapshot state, byte[] value, Html buttons)
    {
        var isText = IsText(state.Payload) && IsText(value);
        return H($"""
            {Facts(
                ("Expected ETag", Code(state.ETag)),
                ("Size", $"{state.Payload.Length:N0} → {value.Length:N0} bytes"))}
            {ValueView.Diff(Format(state.Payload, isText), Format(value, isText))}
            {Form(visit, UrlOf(page, visit, state.ETag), H($"""
                {Hidden("value", Convert.ToBase64String(value))}{Hidden("base64", "on")}{buttons}
                """))}
            """);
    }

    public static Page Frame(Visit visit, string title, Html content) =>
        new(visit, title, H($"""<p class="key">{Code(visit.Key)}</p>{content}""")) { Section = "Registers" };

    public static byte[] ReadValue(Visit visit) => visit.Field("base64") is ""
        ? Encoding.UTF8.GetBytes(visit.Field("value"))
        : Convert.FromBase64String(visit.Field("value"));

    public static ETag Expected(Visit visit) => ETag.TryParse(visit.Query("etag"), out var etag) ? etag
        : throw new ArgumentException($"'{visit.Query("etag")}' is not an ETag. Open the register again.");

    private static Page Edit(Visit visit, byte[] value, Html? notice) =>
        Edit(visit, Format(value, IsText(value)), IsText(value), notice);

    /// <summary>The text begins with a line break of its own, because browsers drop the first one.</summary>
    private static Page Edit(Visit visit, string value, bool isText, Html? notice) => Frame(visit, "Edit", H($"""
        {notice}{Form(visit, UrlOf("review", visit, Expected(visit)), H($"""
            <label class="wide">Value <textarea name="value" rows="16" spellcheck="false">
            {value}</textarea></label>
            <label class="check"><input type="checkbox" name="base64" {(isText ? "" : "checked")}>
            This is base64</label><button>Review</button>{KeyLink(visit.Key, "Cancel")}
            """))}
        """));

    /// <summary>After a conflict, the editor keeps the former ETag, because its text lacks the other change.</summary>
    private static Page Review(Visit visit, Snapshot state, byte[] value)
    {
        var isConflict = state.ETag != Expected(visit);
        var buttons = H($"""
            <button>{(isConflict ? "Save over their change" : "Save")}</button>
            <button formaction="{UrlOf("edit", visit, Expected(visit))}">Edit again</button>
            {KeyLink(visit.Key, "Cancel")}
            """);
        return Frame(visit, "Review", H($"""
            {Notice(isConflict ? Changed : null, isGood: false)}{Confirmation(visit, "save", state, value, buttons)}
            """));
    }

    /// <summary>True if a text area returns the value unchanged.</summary>
    private static bool IsText(ReadOnlyMemory<byte> value) =>
        System.Text.Unicode.Utf8.IsValid(value.Span) && !Encoding.UTF8.GetString(value.Span).Any(IsHidden);

    private static string Format(ReadOnlyMemory<byte> value, bool asText) =>
        asText ? Encoding.UTF8.GetString(value.Span) : Convert.ToBase64String(value.Span);

    private static string UrlOf(string page, Visit visit, ETag seen) => Url(page, ("key", visit.Key), ("etag", seen));
}
