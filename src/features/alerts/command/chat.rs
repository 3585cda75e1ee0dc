//! Builds a webhook request in the format of each chat service. The message is escaped so that it can't mention users
//! or create links.

use serde_json::json;

use super::message::Message;
use crate::answers::WebhookFormat;

/// Discord's maximum message length, in characters.
const DISCORD_LIMIT: usize = 2000;
/// ntfy turns a message of more than this many bytes into an attachment.
const NTFY_LIMIT: usize = 4096;
/// A size in bytes that both Slack and Teams accept, with room for the rest of a card.
const CARD_LIMIT: usize = 12_000;

/// Guesses the format from the URL's host.
fn detect(url: &str) -> WebhookFormat {
    let authority = url.split('/').nth(2).unwrap_or_default();
    let host =
        authority.rsplit('@').next().and_then(|host| host.split(':').next()).unwrap_or_default().to_ascii_lowercase();
    let is = |domains: &[&str]| domains.iter().any(|domain| host == *domain || host.ends_with(&format!(".{domain}")));
    let services: [(&[&str], _); 5] = [
        (&["chat.googleapis.com"], WebhookFormat::GoogleChat),
        (&["hooks.slack.com"], WebhookFormat::Slack),
        (&["logic.azure.com", "powerplatform.com", "webhook.office.com"], WebhookFormat::Teams),
        (&["discord.com", "discordapp.com"], WebhookFormat::Discord),
        (&["ntfy.sh"], WebhookFormat::Ntfy),
    ];
    services.into_iter().find(|(domains, _)| is(domains)).map_or(WebhookFormat::Json, |(_, format)| format)
}

/// Truncates `text` to at most `limit` bytes, including a note that says where to find the rest.
fn shortened(text: &str, limit: usize) -> String {
    const MORE: &str = "\n[hapair status has the rest]";
    if text.len() <= limit {
        return text.to_owned();
    }
    let end = (0..=limit - MORE.len()).rfind(|end| text.is_char_boundary(*end)).unwrap_or_default();
    format!("{}{MORE}", &text[..end])
}

/// Returns the headers and the body of the request.
pub(super) fn request(format: WebhookFormat, url: &str, message: &Message) -> (Vec<String>, String) {
    // A code block keeps the asterisks and underscores in commands from being read as markup.
    let code = |limit: usize| format!("```\n{}\n```", shortened(&message.text.replace('`', "'"), limit - 8));
    let body = match if format == WebhookFormat::Auto { detect(url) } else { format } {
        WebhookFormat::Auto | WebhookFormat::Json => {
            // Gotify and other services expect the fields `title` and `message`.
            let mut body = json!(message);
            (body["title"], body["message"]) = (json!(message.subject), json!(message.text));
            body
        }
        WebhookFormat::GoogleChat => json!({"text": code(CARD_LIMIT).replace('<', "< ")}),
        WebhookFormat::Slack => {
            json!({"text": code(CARD_LIMIT).replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")})
        }
        WebhookFormat::Discord => json!({"content": code(DISCORD_LIMIT), "allowed_mentions": {"parse": []}}),
        WebhookFormat::Teams => {
            // Unlike a TextBlock, a TextRun is not read as Markdown.
            let paragraph =
                |line: &str| json!({"type": "RichTextBlock", "inlines": [{"type": "TextRun", "text": line}]});
            let lines: Vec<_> =
                shortened(&message.text, CARD_LIMIT / 2).lines().filter(|it| !it.is_empty()).map(paragraph).collect();
            let card = json!({"$schema": "http://adaptivecards.io/schemas/adaptive-card.json", "type": "AdaptiveCard", "version": "1.2", "body": lines});
            json!({"type": "message", "attachments": [{"contentType": "application/vnd.microsoft.card.adaptive", "contentUrl": null, "content": card}]})
        }
        WebhookFormat::Ntfy => {
            let (priority, tag) = if message.healthy { ("default", "white_check_mark") } else { ("high", "warning") };
            let title = format!("Title: {}", message.header());
            let headers =
                [title, format!("Priority: {priority}"), format!("Tags: {tag}"), "Content-Type: text/plain".to_owned()];
            return (headers.to_vec(), shortened(&message.text, NTFY_LIMIT));
        }
    };
    (vec!["Content-Type: application/json".to_owned()], body.to_string())
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    fn sent(url: &str, text: &str) -> (Vec<String>, String) {
        request(
            WebhookFormat::Auto,
            url,
            &Message { subject: "a\r\nb".to_owned(), text: text.to_owned(), ..Message::default() },
        )
    }

    fn field(url: &str, text: &str, pointer: &str) -> String {
        let body: Value = serde_json::from_str(&sent(url, text).1).expect("JSON");
        body.pointer(pointer).and_then(Value::as_str).unwrap_or_default().to_owned()
    }

    #[test]
    fn each_service_gets_its_own_form() {
        assert_eq!(
            field("https://hooks.slack.com/services/T/B/x", "<!here> a && b", "/text"),
            "```\n&lt;!here&gt; a &amp;&amp; b\n```"
        );
        assert_eq!(
            field("https://Discord.com/api/webhooks/1/x", "``` @everyone", "/content"),
            "```\n''' @everyone\n```"
        );
        assert_eq!(
            sent("https://chat.googleapis.com/v1/spaces/a", "<users/all>").1,
            r#"{"text":"```\n< users/all>\n```"}"#
        );
        assert_eq!(
            ["/title", "/message"].map(|name| field("https://gotify.example/message", "c", name)),
            ["a\r\nb", "c"]
        );
        let teams = "https://prod-1.westeurope.logic.azure.com:443/workflows/x";
        assert_eq!(field(teams, "a\n\n*b*", "/attachments/0/content/body/1/inlines/0/text"), "*b*");
        let (headers, body) = sent("https://me:secret@ntfy.sh/office", "a\nb");
        assert_eq!(
            (headers[0].as_str(), headers[1].as_str(), body.as_str()),
            ("Title: a  b", "Priority: high", "a\nb")
        );
        assert_eq!(field("https://notdiscord.com/ntfy.sh", "a", "/subject"), "a\r\nb");
    }

    #[test]
    fn a_long_message_is_cut_to_what_the_service_takes() {
        let text = "ä".repeat(9000);
        assert!(field("https://discord.com/x", &text, "/content").len() <= DISCORD_LIMIT);
        assert!(sent("https://ntfy.sh/x", &text).1.len() <= NTFY_LIMIT);
    }
}
